# An encrypted, self-organizing cluster. Every pod joins through the name of the headless Service, which stands for the
# addresses of all pods. Replace the image with one that your cluster can pull, then:
#
#   peerster cluster-key create cluster.key
#   kubectl create secret generic peerster-key --from-file=cluster.key
#   kubectl apply --filename examples/containers/kubernetes.yaml
#
# See docs/guides/containers.md.
apiVersion: v1
kind: Service
metadata: { name: peerster }
spec:
  clusterIP: None
  # A pod is not ready until it has reached a seed node, so the name must include the pods that are not ready yet.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: peerster, app.kubernetes.io/instance: peerster }
  ports:
    - { name: gossip, port: 5000, protocol: UDP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: peerster }
spec:
  serviceName: peerster
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: peerster, app.kubernetes.io/instance: peerster }
  template:
    metadata:
      labels: { app.kubernetes.io/name: peerster, app.kubernetes.io/instance: peerster }
    spec:
      automountServiceAccountToken: false
      # Kubernetes would otherwise set variables whose names start with PEERSTER_, which the node reads as flags.
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 65534, runAsGroup: 65534, fsGroup: 65534 }
      containers:
        - name: node
          image: peerster # Built from examples/containers/Dockerfile.
          imagePullPolicy: IfNotPresent
          args: [node, "--name=$(POD_NAME)", "--join=peerster:5000", --cluster-key=/keys/cluster.key]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # Keep this limit below the size of the volume, which also stores indexes and shared files.
            - { name: PEERSTER_RETENTION_SIZE, value: 750MB }
          ports:
            - { name: gossip, containerPort: 5000, protocol: UDP }
            - { name: metrics, containerPort: 9100 }
          # On a busy machine, the default timeout of 1 s restarts healthy nodes. The startup probe allows five minutes
          # for reading the log.
          startupProbe:
            { httpGet: { path: /livez, port: metrics }, timeoutSeconds: 5, periodSeconds: 2, failureThreshold: 150 }
          livenessProbe: { httpGet: { path: /livez, port: metrics }, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: metrics }, timeoutSeconds: 5, periodSeconds: 2 }
          resources: { requests: { cpu: 100m, memory: 128Mi }, limits: { memory: 512Mi } }
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            # Do not use subPath, which would hide updates of the Secret from the node.
            - { name: keys, mountPath: /keys, readOnly: true }
      volumes:
        - { name: keys, secret: { secretName: peerster-key, defaultMode: 288 } } # Mode 0440.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
