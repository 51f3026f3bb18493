# Three nodes with TLS, as the model for production. README.md beside this file says how to start and
# reach the nodes.
x-node: &node
  image: quorate:0.5.0
  restart: unless-stopped
  # A node transfers leadership and answers open requests, which takes far less.
  stop_grace_period: 30s
  depends_on:
    certs: { condition: service_completed_successfully }

x-settings: &settings
  QUORATE_CLUSTER: compose
  QUORATE_TLS: /certs
  QUORATE_PEERS: &peers n1=n1:7401,n2=n2:7401,n3=n3:7401

services:
  n1:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n1 }
    volumes: [n1:/data, n1-certs:/certs:ro]
    ports: ["127.0.0.1:7400:7400"]
  n2:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n2 }
    volumes: [n2:/data, n2-certs:/certs:ro]
    ports: ["127.0.0.1:7410:7400"]
  n3:
    <<: *node
    environment: { <<: *settings, QUORATE_ID: n3 }
    volumes: [n3:/data, n3-certs:/certs:ro]
    ports: ["127.0.0.1:7420:7400"]

  # Makes the certificates, and renews them at each `up`. The nodes read them again by themselves.
  # Only this service has the CA's key. Every other service gets a volume with its own directory.
  certs:
    image: quorate:0.5.0
    command: [certs, --dir, /ca, --clients, "client,root", --peers, *peers]
    volumes: [ca:/ca, n1-certs:/ca/n1, n2-certs:/ca/n2, n3-certs:/ca/n3, root-certs:/ca/root]

  # `docker-compose run --rm quorate status`. A person runs `init` in this way, once: no service may repeat it.
  quorate:
    image: quorate:0.5.0
    profiles: [commands]
    environment: { QUORATE_ENDPOINTS: "n1:7400,n2:7400,n3:7400", QUORATE_TLS: /certs }
    volumes: [root-certs:/certs:ro]

volumes: { n1: {}, n2: {}, n3: {}, ca: {}, n1-certs: {}, n2-certs: {}, n3-certs: {}, root-certs: {} }
