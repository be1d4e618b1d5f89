# Like Alpine, it has BusyBox and musl, but no glibc.
FROM debian:12-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends busybox-static gcc musl-tools
COPY hello.c .
RUN mkdir -p /out/bin /out/etc /out/lib && cp /bin/busybox /out/bin && cp -L /lib/ld-musl-* /out/lib \
    && musl-gcc -o /out/bin/hello hello.c && musl-gcc -static -o /out/bin/hello-static hello.c \
    && printf 'root:x:0:0::/root:/bin/sh\nweb:x:101:101::/srv:/bin/sh\n' > /out/etc/passwd \
    && printf 'root:x:0:\nweb:x:101:\n' > /out/etc/group

FROM scratch
COPY --from=build /out /
RUN ["/bin/busybox", "--install", "-s", "/bin"]
RUN touch /obsolete
RUN rm /obsolete
CMD ["sh"]
