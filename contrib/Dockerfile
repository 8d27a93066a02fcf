# Builds an image like etcd's own: etcd, etcdctl and etcdutl in /usr/local/bin, no entrypoint, ports 2379 and 2380.
# Run in the repository's root (docs/guide/install.md):
#
#   docker build --file contrib/Dockerfile --tag etcd-ts .
#   docker build --file contrib/Dockerfile --target kubeadm --tag localhost/etcd-ts/etcd:3.7.5-0 .
ARG NODE=docker.io/library/node:26-bookworm-slim

FROM ${NODE} AS build
WORKDIR /source
COPY package.json package-lock.json tsconfig*.json README.md CHANGELOG.md LICENSE ./
COPY scripts scripts
COPY src src
# For `etcd --version`: --build-arg SOURCE_COMMIT=$(git rev-parse HEAD)
ARG SOURCE_COMMIT=
# Installs the versions in package-lock.json, which an install of the packed package would ignore.
RUN node scripts/setup.mjs && node scripts/build.mjs --no-types \
 && npm prune --omit=dev --ignore-scripts --no-audit --no-fund \
 && mkdir /package && cp -R package.json ./*.md LICENSE dist node_modules /package

# Runs as root, like etcd's image, because root owns kubeadm's keys and data.
# The same version of Node as above, because the programs are compiled for it.
FROM ${NODE} AS kubeadm
COPY --from=build /package /usr/local/lib/node_modules/etcd-ts
RUN cd /usr/local/bin \
 && for program in etcd etcdctl etcdutl; do ln -s "../lib/node_modules/etcd-ts/dist/cli/$program.js" "$program"; done \
 && install --directory --owner=1000 --group=1000 --mode=0700 /var/lib/etcd
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
# Clears the base image's entrypoint, which hands flags and unknown commands to node.
ENTRYPOINT []
CMD ["etcd"]

# The default target.
FROM kubeadm
USER 1000:1000
