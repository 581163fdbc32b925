# The home that `tally init` and `tally genesis install` made:
#
#   helm install bank-a . --namespace tallystick --create-namespace \
#     --set image=registry.example/tallystick:v0.1.0 \
#     --set-file config=bank-a/config.toml,genesis=bank-a/genesis.json \
#     --set-file validatorKey=bank-a/keys/priv_validator_key.json,nodeKey=bank-a/keys/node_key.json
image: ""
config: ""
genesis: ""
validatorKey: ""
nodeKey: ""

# A Secret of yours in the namespace tallystick, whose files are in /data/secrets: for tls_cert,
# keys_file and the like. The node reads them when its pod starts: kubectl rollout restart.
secrets: ""

# How peers reach port 26656.
service: LoadBalancer

disk: 100Gi
storageClass: ""
resources:
  requests: {cpu: "2", memory: 4Gi}

# These two cannot change after installation. If they are empty, an existing StatefulSet keeps its
# values. Set both if you render the chart without cluster access (helm template, Argo CD).
#
# Defaults to Parallel. Under OrderedReady, an upgrade never replaces a pod that is not ready.
podManagementPolicy: ""
# Defaults to ReadWriteOncePod, or to ReadWriteOnce before Kubernetes 1.32, which ignores fsGroup
# for ReadWriteOncePod and so leaves the volume unwritable.
accessMode: ""
