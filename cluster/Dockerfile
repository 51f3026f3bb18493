# One node in a container. The context is a folder with package.json, dist, cluster and the production node_modules:
# README.md beside this file says how to make it. No shell is needed in the base image, only node.
ARG BASE_IMAGE=node:24-bookworm-slim
FROM ${BASE_IMAGE}

# Memory is taken in huge pages, and kept: a tenth less processor time.
ENV GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.trim_threshold=268435456:glibc.malloc.mmap_threshold=33554432
ENV NODE_ENV=production
WORKDIR /app
COPY package.json ./
COPY node_modules ./node_modules
COPY dist ./dist
COPY cluster ./cluster

# The folders belong to a user without a name and without rights. New volumes take over the owner. Those in /ca are for
# the service `certs` of compose.yaml.
RUN ["node", "-e", "for (const folder of ['/data', '/certs', '/ca', '/ca/n1', '/ca/n2', '/ca/n3', '/ca/root']) { fs.mkdirSync(folder, { mode: 0o700 }); fs.chownSync(folder, 10001, 10001); }"]
USER 10001:10001
VOLUME /data

# 7400: clients and HTTP. 7401: the other nodes.
ENV QUORATE_DATA=/data QUORATE_CLIENT=0.0.0.0:7400 QUORATE_PEER=0.0.0.0:7401
EXPOSE 7400 7401

# Alive, not ready: a node without a majority must not be restarted for it. /readyz is for load balancers. A node with
# TLS answers plain HTTP with 426, and is alive too.
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7400/livez').then((r) => process.exit(r.ok || r.status === 426 ? 0 : 1), () => process.exit(1))"]

# The process is the container's first and handles SIGTERM itself: a leader transfers leadership before it stops.
STOPSIGNAL SIGTERM
ENTRYPOINT ["node", "/app/dist/bin/quorate.js"]
CMD ["start"]
