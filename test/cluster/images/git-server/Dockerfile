# Serves the repositories in /repositories over HTTPS and SSH.
FROM node:26-bookworm-slim
RUN apt-get update \
    && apt-get install --yes --no-install-recommends git openssh-client openssh-server openssl tini \
    && rm -rf /var/lib/apt/lists/*
COPY create-repository.sh start.sh https.js /server/
ENTRYPOINT ["tini", "-g", "--", "sh", "/server/start.sh"]
