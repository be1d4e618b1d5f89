FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends redis-server
WORKDIR /data
VOLUME /data
EXPOSE 6379
ENTRYPOINT ["setpriv", "--reuid=redis", "--regid=redis", "--clear-groups", "--"]
# The official image turns this off in its build.
CMD ["redis-server", "--protected-mode", "no"]
