# Image for a single node. BASE can be any image that has a supported Node.js on its PATH.
# Run `make build`, then run this command in the repository root:
#
#   docker build --file examples/containers/Dockerfile --tag peerster .
#
# See docs/guides/containers.md for usage.
ARG BASE=docker.io/library/node:26-slim
FROM $BASE

COPY LICENSE dist/peerster* dist/page.html dist/THIRD-PARTY-NOTICES.txt /opt/peerster/
# Use Node.js here because some base images have no shell. New volumes inherit the directory's owner, user 65534.
RUN ["node", "-e", "fs.symlinkSync('/opt/peerster/peerster.cjs', '/usr/local/bin/peerster'); for (const path of ['/data', '/data/tls', '/keys', '/cache']) { fs.mkdirSync(path); fs.chownSync(path, 65534, 65534) }"]

USER 65534:65534

# Run one command of each bundle so that it saves its code cache, which a container with a read-only file system
# cannot do.
ENV XDG_CACHE_HOME=/cache
RUN ["node", "-e", "const node = child_process.spawn(process.execPath, ['/opt/peerster/peerster.cjs', 'node', '--ui-port=0', '--gossip-addr=127.0.0.1:0', '--ready'], { stdio: ['ignore', 'pipe', 'inherit'] }); node.stdout.once('data', (line) => { child_process.execFileSync(process.execPath, ['/opt/peerster/peerster.cjs', 'status', '--address', JSON.parse(line).uiAddress]); node.kill() }); node.on('exit', (status) => process.exit(status ?? 1))"]
RUN ["node", "/opt/peerster/peerster.cjs", "decode", "1a021200"]

# Flags override these variables. PEERSTER_TLS configures client commands, for example
# `docker exec alice peerster send hello`.
ENV PEERSTER_DATA=/data \
    PEERSTER_NODE_TLS=/data/tls \
    PEERSTER_TLS=/data/tls \
    PEERSTER_UI_ADDR=0.0.0.0 \
    PEERSTER_GOSSIP_ADDR=0.0.0.0:5000 \
    PEERSTER_METRICS=0.0.0.0:9100 \
    PEERSTER_OUTPUT=none \
    PEERSTER_LOG_FORMAT=json \
    PEERSTER_LOG_LEVEL=info
WORKDIR /data
VOLUME /data
EXPOSE 5000/udp 10000 9100
HEALTHCHECK --interval=10s --start-period=30s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:9100/readyz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["node", "/opt/peerster/peerster.cjs"]
CMD ["node"]
