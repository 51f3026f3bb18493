# Five nodes for development, without TLS or logins. At the root of a clone, run:
#
#   docker compose -p five -f cluster/compose.five.yaml up --detach
#   docker compose -p five -f cluster/compose.five.yaml exec n1 quorate init    # only the first time
#
# Without -p, these containers would replace those of cluster/compose.yaml, which have the same project name.
# The console is at http://127.0.0.1:7400/. cluster/README.md says how programs connect.
x-node: &node # n1 builds the image for all nodes.
  image: quorate:0.5.0
  pull_policy: never
  restart: unless-stopped

x-settings: &settings
  QUORATE_CLUSTER: five-node
  QUORATE_INSECURE: "true"
  QUORATE_PEERS: n1=n1:7401,n2=n2:7401,n3=n3:7401,n4=n4:7401,n5=n5:7401
  # For the commands that you type in a container.
  QUORATE_ENDPOINTS: n1:7400,n2:7400,n3:7400,n4:7400,n5:7400

# Each node advertises its published port, so that the SDK and the console on this machine reach all nodes.
services:
  n1:
    <<: *node
    build: { context: .., dockerfile: cluster/Dockerfile }
    environment: { <<: *settings, QUORATE_ID: n1, QUORATE_ADVERTISE: "127.0.0.1:7400" }
    volumes: [five-n1:/data]
    ports: ["127.0.0.1:7400:7400"]
  n2:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n2, QUORATE_ADVERTISE: "127.0.0.1:7410" }
    volumes: [five-n2:/data]
    ports: ["127.0.0.1:7410:7400"]
  n3:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n3, QUORATE_ADVERTISE: "127.0.0.1:7420" }
    volumes: [five-n3:/data]
    ports: ["127.0.0.1:7420:7400"]
  n4:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n4, QUORATE_ADVERTISE: "127.0.0.1:7430" }
    volumes: [five-n4:/data]
    ports: ["127.0.0.1:7430:7400"]
  n5:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n5, QUORATE_ADVERTISE: "127.0.0.1:7440" }
    volumes: [five-n5:/data]
    ports: ["127.0.0.1:7440:7400"]

volumes: { five-n1: {}, five-n2: {}, five-n3: {}, five-n4: {}, five-n5: {} }
