{{- /*
Each consensus key runs in one pod:
  - The Secret is named after the key, in a fixed namespace, so Helm refuses a second release with
    the same key. A new key renames only the Secret, which restarts the pod.
  - `helm template` has no releases. Its output for the same name updates the first node. For another
    name, Kubernetes refuses to change the Secret's type, so the second pod never gets its key file.
  - There is always one replica. Under either podManagementPolicy, a StatefulSet replaces a pod
    only after it has terminated.
  - The volume contains the last-sign state and outlives the release. With ReadWriteOnce, it is
    attached to one host, where the lock on the data directory keeps a second process out.
Never force-delete the pod: Kubernetes would no longer know whether it is running.
*/ -}}
{{- $secret := printf "tally-%s" ((.Values.validatorKey | fromJson).address | required "validatorKey must be the content of priv_validator_key.json" | lower) }}
{{- $name := .Values.name | default $secret }}
{{- $secretType := ternary "Opaque" (print "tallystick/" $name) (eq $name $secret) }}
{{- $keyFile := ternary "priv_validator_key.json" (print $name ".key") (eq $name $secret) }}
{{- $owner := lookup "v1" "Secret" "tallystick" $secret | dig "metadata" "labels" "app.kubernetes.io/instance" $name }}
{{- if ne $owner $name }}
{{- fail (printf "validatorKey is in use by the node %s: to upgrade that node, set name=%s" $owner $owner) }}
{{- end }}
{{- if and .Values.name .Release.IsUpgrade }}
{{- $installed := list }}
{{- range (lookup "apps/v1" "StatefulSet" "tallystick" "").items }}
{{- if and (eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "tallystick")
    (eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name)
    (eq (dig "annotations" "meta.helm.sh/release-namespace" "" .metadata) $.Release.Namespace) }}
{{- $installed = append $installed .metadata.name }}
{{- end }}
{{- end }}
{{- /* A parent chart can have several nodes in one release, and add more. */}}
{{- if and .Chart.IsRoot $installed (not (has $name $installed)) }}
{{- fail (printf "another name would replace the node's Services and volume: set name=%s" (first $installed)) }}
{{- end }}
{{- end }}
{{- $labels := dict "app.kubernetes.io/name" "tallystick" "app.kubernetes.io/instance" $name | toJson }}
{{- /* Kubernetes forbids changes to these two fields, so an existing StatefulSet keeps its values. */}}
{{- $policy := "Parallel" }}
{{- $accessMode := ternary "ReadWriteOncePod" "ReadWriteOnce" (semverCompare ">=1.32.0-0" .Capabilities.KubeVersion.Version) }}
{{- with lookup "apps/v1" "StatefulSet" "tallystick" $name }}
{{- $policy = .spec.podManagementPolicy }}
{{- $accessMode = first (first .spec.volumeClaimTemplates).spec.accessModes }}
{{- end }}
{{- if and (regexMatch `"predecessor"\s*:\s*\{` .Values.genesis) (not .Values.predecessorState) }}
{{- fail "genesis belongs to a successor network: set predecessorState to a volume that contains predecessor.state" }}
{{- end }}
{{- $config := fromToml .Values.config }}
{{- with $config.Error }}{{ fail (print "config must be the content of config.toml: " .) }}{{ end }}
{{- if dig "signer" "listen" "" $config }}{{ fail "signer.listen must be empty, because the chart gives the node its consensus key" }}{{ end }}
{{- $minimal := eq (.Values.binary | default "tally") "tally-node" }}
{{- if and $minimal (or (dig "explorer" "listen" "" $config) (dig "webhooks" "file" "" $config)) }}
{{- fail "tally-node has no explorer or webhooks: clear explorer.listen and webhooks.file, or set binary to tally" }}
{{- end }}
{{- /* The Services follow the listeners. A loopback listener serves only kubectl port-forward, which is not enough for peers. */}}
{{- $ports := dict "metrics" 9464 }}
{{- range $key, $default := dict "p2p" "0.0.0.0:26656" "rpc" "127.0.0.1:8545" "explorer" "" }}
{{- with dig $key "listen" $default $config }}
{{- $port := splitList ":" . | last | atoi }}
{{- $reachable := or (regexMatch `^(0\.0\.0\.0|\[::\]):` .) (and (ne $key "p2p") (regexMatch `^(127\.[0-9.]+|localhost|\[::1\]):` .)) }}
{{- if or (not $reachable) (lt $port 1) (gt $port 65535) (has $port (values $ports)) }}
{{- fail (printf "%s.listen = %q cannot be exposed: use 0.0.0.0 and a fixed port that no other listener has; metrics use 9464" $key .) }}
{{- end }}
{{- $_ := set $ports $key $port }}
{{- end }}
{{- end }}
{{- /* join and start never exit, because they run the node. Every other command runs in an init container. */}}
{{- $command := .Values.maintenance | default "" | splitList " " | compact }}
{{- $stopped := and $command (not (has (first $command) (list "join" "start"))) }}
{{- $start := "start, --home, /data" }}
{{- with .Values.newChainUntil }}{{ $start = printf "%s, --new-chain-until, %q" $start . }}{{ end }}
{{- $user := .Values.runAsUser | default 65532 | int64 }}
apiVersion: v1
kind: Secret
metadata: {name: {{ $secret }}, namespace: tallystick, labels: {{ $labels }}}
type: {{ $secretType }}
data:
  config.toml: {{ .Values.config | b64enc }}
  genesis.json: {{ .Values.genesis | b64enc }}
  {{ $keyFile }}: {{ .Values.validatorKey | b64enc }}
  node_key.json: {{ .Values.nodeKey | b64enc }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ quote $name }}, namespace: tallystick, labels: {{ $labels }}}
spec:
  type: {{ .Values.service }}
  selector: {{ $labels }}
  publishNotReadyAddresses: true # a node needs peers to become ready
  ports:
    - {name: p2p, port: {{ $ports.p2p }}}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}-rpc, namespace: tallystick, labels: {{ $labels }}}
spec: # for clients in the cluster, while the node is ready
  selector: {{ $labels }}
  ports:
    - {name: rpc, port: {{ $ports.rpc }}}
    {{- with $ports.explorer }}
    - {name: explorer, port: {{ . }}}
    {{- end }}
{{- if not .Values.evictable }}
---
# A validator must stop only in its turn, which Kubernetes does not know. This blocks evictions, but not deletions or upgrades.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ quote $name }}, namespace: tallystick, labels: {{ $labels }}}
spec:
  maxUnavailable: 0
  selector: {matchLabels: {{ $labels }}}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ quote $name }}, namespace: tallystick, labels: {{ $labels }}}
spec:
  replicas: 1
  podManagementPolicy: {{ .Values.podManagementPolicy | default $policy }}
  serviceName: {{ quote $name }}
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata:
      # TallystickDown selects the job label. It is not part of the selector, which cannot change.
      labels: {{ merge (dict "job" "tallystick") (fromJson $labels) | toJson }}
      annotations:
        files: {{ list .Values.config .Values.genesis .Values.nodeKey | join "\n" | sha256sum }} # restarts the pod when these files change
        prometheus.io/scrape: "true"
        prometheus.io/port: "9464"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # their TALLY_ variables would be read as settings
      securityContext:
        runAsNonRoot: true
        runAsUser: {{ $user }}
        runAsGroup: {{ $user }}
        fsGroup: {{ $user }}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      containers:
      {{- if $stopped }}
        - name: shell
          image: {{ .Values.maintenanceImage | default "busybox:1.37" }}
          command: [sh, -c, "trap exit TERM; sleep 365d & wait"]
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}]
      initContainers: # the command runs until it has succeeded once
      {{- end }}
        - name: tally
          image: {{ .Values.image }}
          env:
            - {name: TALLY_METRICS_LISTEN, value: "0.0.0.0:9464"}
          {{- if $command }}
          args: {{ toJson $command }}
          {{- else if $minimal }}
          command: [/tally-node, {{ $start }}]
          {{- else if .Values.newChainUntil }}
          args: [{{ $start }}]
          {{- end }}
          {{- if not $stopped }}
          ports:
            {{- range $key, $port := $ports }}
            - {name: {{ $key }}, containerPort: {{ $port }}}
            {{- end }}
          {{- /* A download or a rebuild can take any time, and a node that fails to start exits. So the limit is a year. */}}
          startupProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 10, failureThreshold: 3153600}
          livenessProbe: {httpGet: {path: /healthz, port: metrics}, periodSeconds: 10, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 10, timeoutSeconds: 5}
          {{- end }}
          resources: {{ .Values.resources | toJson }}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: files, mountPath: /data/config.toml, subPath: config.toml, readOnly: true}
            - {name: files, mountPath: /data/genesis.json, subPath: genesis.json, readOnly: true}
            - {name: files, mountPath: /data/keys/priv_validator_key.json, subPath: {{ $keyFile }}, readOnly: true}
            - {name: files, mountPath: /data/keys/node_key.json, subPath: node_key.json, readOnly: true}
            {{- if .Values.predecessorState }}
            - {name: predecessor, mountPath: /data/predecessor.state, subPath: predecessor.state, readOnly: true}
            {{- end }}
            {{- if .Values.secrets }}
            - {name: secrets, mountPath: /data/secrets, readOnly: true}
            {{- end }}
            {{- if .Values.backupVolume }}
            - {name: backup, mountPath: /backup}
            {{- end }}
      volumes:
        {{- with .Values.backupVolume }}
        - {{ merge (dict "name" "backup") . | toJson }}
        {{- end }}
        - {name: tmp, emptyDir: {}}
        - {name: files, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
        {{- with .Values.predecessorState }}
        - {{ merge (dict "name" "predecessor") . | toJson }}
        {{- end }}
        {{- if .Values.secrets }}
        - {name: secrets, secret: {secretName: {{ .Values.secrets }}, defaultMode: 0440}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [{{ .Values.accessMode | default $accessMode }}]
        {{- with .Values.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.disk }}}}
