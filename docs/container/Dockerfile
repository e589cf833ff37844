# Two images, described in docs/operating/containers.md. At the root of the repository:
#
#     docker build -t zklua -f docs/container/Dockerfile .
#     docker build -t zklua:compat --target compat -f docs/container/Dockerfile .
#
# The first contains only zklua: no shell, no package manager and no root user. The second adds what compose files
# for the official zookeeper image often rely on.

FROM debian:12-slim AS build
WORKDIR /src
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY tools/setup tools/setup_toolchain tools/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && tools/setup_toolchain
RUN tools/setup && apt-get install -y --no-install-recommends libgsasl18 libgssapi-krb5-2 libsnappy1v5 openssl
COPY . .
RUN tools/build --no-tests && docs/container/root build/release /image && mkdir /empty

FROM build AS tools
RUN apt-get install -y --no-install-recommends busybox curl netcat-openbsd && docs/container/root --tools /tools

FROM scratch AS minimal
COPY --from=build /image /
# --chown applies only to directories that COPY creates, so /image must not contain these.
COPY --from=build --chown=1000:1000 /empty /conf
COPY --from=build --chown=1000:1000 /empty /data
COPY --from=build --chown=1000:1000 /empty /datalog
COPY --from=build --chown=1000:1000 /empty /logs
ENV PATH=/usr/bin ZKLUA_SERVER=localhost:2181
USER 1000:1000
# Not /datalog: it would be an anonymous volume for everyone who mounts only /data.
VOLUME /data
# The client, quorum, leader election, metrics and AdminServer ports.
EXPOSE 2181 2888 3888 7000 8080
STOPSIGNAL SIGTERM
# The container is healthy while it serves clients. A member without a leader is unhealthy.
# Podman keeps the health check only with `--format docker`.
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s \
    CMD ["/usr/bin/zkServer.sh", "status"]
ENTRYPOINT ["/docker-entrypoint.sh"]
CMD ["zkServer.sh", "start-foreground"]

FROM minimal AS compat
COPY --from=tools /tools /
ENV ZOO_CONF_DIR=/conf ZOO_DATA_DIR=/data ZOO_DATA_LOG_DIR=/datalog ZOO_LOG_DIR=/logs ZOOCFGDIR=/conf
# As in the official image, the variables' defaults turn the AdminServer on and purging off.
ENV ZKLUA_IMAGE=compat
# The entry point gives the volumes to uid 1000, and then runs the server as that user.
USER 0:0
# Compose passes on the previous container's anonymous volumes only if the new image declares them.
VOLUME /datalog /logs
# Swarm publishes a name only when its container is healthy, and a member needs the others' names to become so.
HEALTHCHECK NONE

# The default target.
FROM minimal
