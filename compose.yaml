# Three nodes for development, without TLS or logins. cluster/compose.five.yaml has five nodes; cluster/compose.yaml is for production.
#
#   docker compose up --detach
#   docker compose exec n1 quorate init    # only the first time
#
# The console is at http://127.0.0.1:7400/. cluster/README.md says how programs connect.
x-node: &node # n1 builds the image for all nodes.
  image: quorate:0.5.0
  pull_policy: never
  restart: unless-stopped

x-settings: &settings
  QUORATE_CLUSTER: three-node
  QUORATE_INSECURE: "true"
  QUORATE_PEERS: n1=n1:7401,n2=n2:7401,n3=n3:7401
  # For the commands that you type in a container.
  QUORATE_ENDPOINTS: n1:7400,n2:7400,n3:7400

# Each node advertises its published port, so that the SDK and the console on this machine reach all nodes.
services:
  n1:
    <<: *node
    build: { context: ., dockerfile: cluster/Dockerfile }
    environment: { <<: *settings, QUORATE_ID: n1, QUORATE_ADVERTISE: "127.0.0.1:7400" }
    volumes: [three-n1:/data]
    ports: ["127.0.0.1:7400:7400"]
  n2:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n2, QUORATE_ADVERTISE: "127.0.0.1:7410" }
    volumes: [three-n2:/data]
    ports: ["127.0.0.1:7410:7400"]
  n3:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n3, QUORATE_ADVERTISE: "127.0.0.1:7420" }
    volumes: [three-n3:/data]
    ports: ["127.0.0.1:7420:7400"]

volumes: { three-n1: {}, three-n2: {}, three-n3: {} }
