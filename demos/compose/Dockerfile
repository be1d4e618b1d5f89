FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3-psycopg2
WORKDIR /srv
COPY app.py .
USER nobody
CMD ["python3", "app.py"]
