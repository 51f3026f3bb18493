# One node in a container. In a clone: docker build -f cluster/Dockerfile -t quorate:0.5.0 .
# The context may also be a built package: package.json, dist, cluster and the production node_modules. The base image
# then needs only node, and the build no network.
# Quorate requires Node.js 26.14 or later. If your copy of the base image is older, build with --pull.
ARG BASE_IMAGE=node:26-bookworm-slim
FROM ${BASE_IMAGE}

# Memory is taken in huge pages, and kept: a tenth less CPU time.
ENV GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.trim_threshold=268435456:glibc.malloc.mmap_threshold=33554432
ENV NODE_ENV=production
# Lifts V8's heap limit, which is about 2 GiB with up to 12 GiB of memory. A node limits its own heap to half of the memory.
ENV NODE_OPTIONS=--max-old-space-size=65536
WORKDIR /app
COPY . ./

# Builds a clone. It is one step, so that no layer keeps the tools. npm does not prune TypeScript, which is an optional
# peer of valibot.
ARG BUILD="npm ci --include=dev --ignore-scripts --no-audit && npm run build \
  && npm prune --omit=dev --ignore-scripts --no-audit \
  && rm -rf node_modules/typescript node_modules/@typescript node_modules/.bin/tsc src scripts ~/.npm && chmod -R a+rX ."
RUN ["node", "-e", "if (!fs.existsSync('dist')) child_process.execSync(process.env.BUILD, { stdio: 'inherit' }); fs.symlinkSync('/app/dist/bin/quorate.js', '/usr/local/bin/quorate');"]

# The directories belong to an unnamed, unprivileged user. New volumes take over the owner. Those in /ca are for
# the service `certs` of compose.yaml.
RUN ["node", "-e", "for (const directory of ['/data', '/certs', '/ca', '/ca/n1', '/ca/n2', '/ca/n3', '/ca/root']) { fs.mkdirSync(directory, { mode: 0o700 }); fs.chownSync(directory, 10001, 10001); }"]
USER 10001:10001
VOLUME /data

# 7400: clients and HTTP. 7401: the other nodes.
ENV QUORATE_DATA=/data QUORATE_CLIENT=0.0.0.0:7400 QUORATE_PEER=0.0.0.0:7401
EXPOSE 7400 7401

# The name by which error hints refer to this image. If you tag it differently, set this argument too.
ARG IMAGE_NAME=quorate:0.5.0
ENV QUORATE_OWN_IMAGE=${IMAGE_NAME}

# Alive, not ready: a node without a majority must not be restarted for it. /readyz is for load balancers.
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s \
  CMD ["node", "/app/cluster/healthcheck.mjs"]

# The process is the container's first and handles SIGTERM itself: a leader transfers leadership before it stops.
STOPSIGNAL SIGTERM
# The heap flag is repeated, because monitoring agents replace NODE_OPTIONS.
ENTRYPOINT ["node", "--max-old-space-size=65536", "/app/dist/bin/quorate.js"]
CMD ["start"]
