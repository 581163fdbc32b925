# A trial network of four members on one machine, each in its own container. Build the image and `tally`
# as in docs/operate/docker.md, then run in this directory:
#
#   export TALLY_PASSPHRASE='only for trying it out' TALLY_USER="$(id -u):$(id -g)"
#   for m in bank-a bank-b bank-c bank-d; do
#     tally init --home $m --name $m --address $m:26656
#     tally member card --home $m --network-id trial-1 > $m.json
#   done
#   tally genesis create --network-id trial-1 --settlement "EUR:2:Euro:bank-a" bank-?.json
#   for m in bank-a bank-b bank-c bank-d; do tally genesis install --home $m genesis.json; done
#   docker compose up -d
#   tally status --rpc http://127.0.0.1:8545     # bank-a; the others use 8546, 8547 and 8548
name: tallystick

x-member: &member
  image: tallystick
  user: ${TALLY_USER:?set TALLY_USER to the uid:gid that the nodes run as}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # JSON-RPC needs no API keys, because its ports are published only on the host's loopback address.
  # With keys, it also needs TALLY_RPC_TLS_CERT and TALLY_RPC_TLS_KEY, or a TLS proxy's container with a fixed
  # ipv4_address in TALLY_RPC_TRUSTED_PROXIES. List that address alone, never the Compose network.
  # A node with keys also writes an access log, which is in access-log/ on its volume.
  environment: {TALLY_RPC_LISTEN: "0.0.0.0:8545", TALLY_RPC_PUBLIC: "true"}

services:
  bank-a: {<<: *member, volumes: ["./bank-a:/data", "/tmp"], ports: ["127.0.0.1:8545:8545"]}
  bank-b: {<<: *member, volumes: ["./bank-b:/data", "/tmp"], ports: ["127.0.0.1:8546:8545"]}
  bank-c: {<<: *member, volumes: ["./bank-c:/data", "/tmp"], ports: ["127.0.0.1:8547:8545"]}
  bank-d: {<<: *member, volumes: ["./bank-d:/data", "/tmp"], ports: ["127.0.0.1:8548:8545"]}
