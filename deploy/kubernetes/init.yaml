# Creates the cluster of fitz.yaml in the volume of its first pod. Apply it once, before fitz.yaml, and then delete the
# job, but not the claim. Never make it an init container: a pod that had lost its volume would found a second cluster.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-fitz-0 # the StatefulSet adopts a claim of this name
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 20Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: fitz-init
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532 # remove this line on OpenShift
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: init
          image: fitz # as in fitz.yaml
          args: [cluster, init, /var/lib/fitz/fitz-data]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/fitz}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-fitz-0}
