# A cluster of three nodes; see docs/operating/cluster.md. Set your image here and in init.yaml. On OpenShift,
# which assigns a group itself, remove the line with fsGroup from both. Once:
#
#   fitzd cluster certs certs fitz-0 fitz-1 fitz-2
#   mkdir secret && cp certs/ca.pem secret/
#   for n in fitz-0 fitz-1 fitz-2; do cp certs/$n/node.pem secret/$n.pem; cp certs/$n/node.key secret/$n.key; done
#   openssl rand -hex 32 > secret/hmac_secret && openssl rand -hex 32 > secret/admin_token
#   openssl rand -hex 32 > secret/metrics_token # for Prometheus
#   echo "prometheus metrics all $(cat secret/metrics_token)" > secret/admin_tokens
#   kubectl create secret generic fitz --from-file secret
#   kubectl apply -f init.yaml && kubectl wait --for condition=complete --timeout 5m job/fitz-init
#   kubectl delete job fitz-init
#
# Then:
#
#   kubectl apply -f fitz.yaml
#   kubectl exec fitz-0 -- fitz cluster status
#
# Clients use fitz://fitz:4191 with a JWT whose claim tid is acme. To encrypt their connections, set FITZ_TLS_CERT
# and FITZ_TLS_KEY.
#
# Change the pods only while all three are ready: Kubernetes restarts fitz-2 even if another node is down.
apiVersion: v1
kind: Service
metadata:
  name: fitz
spec:
  selector: {app.kubernetes.io/name: fitz}
  ports:
    - {name: tcp, port: 4191}
    - {name: websocket, port: 4190}
    - {name: http, port: 4180, targetPort: 4190} # the same listener, because fetch and Firefox block 4190
---
apiVersion: v1
kind: Service
metadata:
  name: fitz-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the nodes must find each other to become ready
  selector: {app.kubernetes.io/name: fitz}
  ports:
    - {name: admin, port: 4192}
    - {name: cluster, port: 4193}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fitz
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: fitz}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: fitz
spec:
  replicas: 3
  serviceName: fitz-nodes
  podManagementPolicy: Parallel # no pod is ready alone
  selector:
    matchLabels: {app.kubernetes.io/name: fitz}
  template:
    metadata:
      labels: {app.kubernetes.io/name: fitz}
    spec:
      terminationGracePeriodSeconds: 40 # above cluster_drain_calls_ms plus drain_grace_ms
      enableServiceLinks: false # they would add variables that begin with FITZ_
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532 # remove this line on OpenShift
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: fitz}
      containers:
        - name: fitzd
          image: fitz # built from the Dockerfile
          env:
            - name: FITZ_NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: FITZ_CLUSTER_NODES
              value: fitz-0=fitz-0.fitz-nodes:4193,fitz-1=fitz-1.fitz-nodes:4193,fitz-2=fitz-2.fitz-nodes:4193
            - {name: FITZ_CLUSTER_LISTEN, value: ":4193"}
            - {name: FITZ_CLUSTER_TLS_CA, value: /etc/fitz/secret/ca.pem}
            - {name: FITZ_CLUSTER_TLS_CERT, value: /etc/fitz/secret/$(FITZ_NODE).pem}
            - {name: FITZ_CLUSTER_TLS_KEY, value: /etc/fitz/secret/$(FITZ_NODE).key}
            - {name: FITZ_DATA_DIR, value: /var/lib/fitz/fitz-data}
            - {name: FITZ_HMAC_SECRET_FILE, value: /etc/fitz/secret/hmac_secret}
            - {name: FITZ_HMAC_SECOND_SECRET_FILE, value: /etc/fitz/secret/hmac_second_secret} # only during a rotation
            - {name: FITZ_FAMILY_MAP, value: acme=1}
            - {name: FITZ_AUDIT, value: "true"}
            - {name: FITZ_ADMIN, value: ":4192"}
            - {name: FITZ_ADMIN_TOKEN_FILE, value: /etc/fitz/secret/admin_token}
            - {name: FITZ_ADMIN_TOKENS_FILE, value: /etc/fitz/secret/admin_tokens}
          ports:
            - {name: websocket, containerPort: 4190}
            - {name: tcp, containerPort: 4191}
            - {name: admin, containerPort: 4192}
            - {name: cluster, containerPort: 4193}
          # Only readiness depends on the other nodes: restarting a node that has no leader would not help.
          # /livez also answers while the start waits for a secret store, so that restarts do not lock its role.
          startupProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 10, timeoutSeconds: 5}
          # A node is ready once it has caught up, so an update or an eviction that waits for it keeps a majority.
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, failureThreshold: 3}
          # Without the limit, the queues would size themselves by the machine's memory. See docs/operating/sizing.md.
          resources: {requests: {cpu: "1", memory: 2Gi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/fitz}
            - {name: secret, mountPath: /etc/fitz/secret, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: fitz, defaultMode: 288} # 0440
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
