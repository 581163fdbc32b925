# Install the chart from a home directory created by `tally init` and `tally genesis install`:
#
#   helm install bank-a deploy/helm --namespace tallystick --create-namespace \
#     --set name=bank-a,image=registry.example/tallystick:v0.9.0 \
#     --set-file config=bank-a/config.toml,genesis=bank-a/genesis.json \
#     --set-file validatorKey=bank-a/keys/priv_validator_key.json,nodeKey=bank-a/keys/node_key.json
image: ""
config: ""
genesis: ""
validatorKey: ""
nodeKey: ""

# The name of the StatefulSet and the Services. It also selects the volume, so it cannot change.
# Defaults to tally-ADDRESS, after validatorKey. If the node was installed without a name, set its
# current name before you rotate the key, or the new key gets new Services and an empty volume.
name: ""

# For a founder of a network that has never committed a block: consent to start the chain without
# silent peers, until this time. A founder without p2p.peers always needs it for its first start.
# Use RFC 3339, at most 24 hours ahead. A past time has no effect.
newChainUntil: ""

# Whether draining a host may evict the pod. Set it for a replica. For a validator, an eviction out
# of turn can halt the chain: see docs/operate/kubernetes.md#draining-a-host.
evictable: false

# The binary that runs the node: tally, or tally-node, which has no explorer or webhooks.
binary: tally

# The name of an optional Secret in the tallystick namespace. Its files are mounted at /data/secrets,
# for settings such as tls_cert and keys_file. After changing it, run kubectl rollout restart.
# With keys_file, a server on 0.0.0.0 stays closed without tls_cert (JSON-RPC only) or the addresses
# of a TLS ingress in rpc.trusted_proxies. List only that ingress, never the pod network.
# A node with keys writes an access log of up to 1 GiB to /data/access-log, unless config sets log.access.
secrets: ""

# For a successor network: a volume that contains predecessor.state, such as
# {persistentVolumeClaim: {claimName: opening-state}}.
predecessorState: {}

# An optional volume for backups and archives, in the same form. It is mounted at /backup.
backupVolume: {}

# A tally command to run instead of the node, such as "restore /backup/tally". The pod then idles
# in a container named shell, whose image defaults to busybox. "join" continues as the node instead.
maintenance: ""
maintenanceImage: ""

# The type of the Service that exposes the port of p2p.listen to peers.
service: LoadBalancer

# The size of a new volume. For an existing one, see docs/operate/kubernetes.md#enlarging-a-volume.
disk: 100Gi
storageClass: ""
# Add limits.memory, or the alerts on the state's size compare it with the whole host's memory.
resources:
  requests: {cpu: "2", memory: 4Gi}

# The node's user and group ID. Choose it at installation, because this user owns the node's files.
runAsUser: 65532

# These are copied to the pod's fields of the same names.
imagePullSecrets: []
nodeSelector: {}
tolerations: []
affinity: {}

# These two cannot change after installation. If they are empty, an existing StatefulSet keeps its
# values. Set both if you render the chart without cluster access (helm template, Argo CD).
#
# Defaults to Parallel. Under OrderedReady, an upgrade never replaces a pod that is not ready.
podManagementPolicy: ""
# Defaults to ReadWriteOncePod, or to ReadWriteOnce before Kubernetes 1.32, which ignores fsGroup
# for ReadWriteOncePod and so leaves the volume unwritable.
accessMode: ""
