# Runs a sweep in 20 pods. The persistent volume claim `sweep` must contain a copy of examples/networks/bursts.yaml.
# All pods write their results to that volume concurrently, so its access mode must be ReadWriteMany.
apiVersion: batch/v1
kind: Job
metadata: { name: sweep }
spec:
  completionMode: Indexed
  completions: 20
  parallelism: 20
  template:
    spec:
      restartPolicy: OnFailure
      securityContext: { runAsUser: 65534, fsGroup: 65534 }
      containers:
        - name: sweep
          image: peerster # Built from examples/containers/Dockerfile.
          workingDir: /sweep
          args:
            [
              network,
              sweep,
              bursts.yaml,
              --vary,
              "fanOut=1,2,3",
              --vary,
              "coin=0.2,0.5,0.8",
              --runs,
              "1000",
              --output-dir,
              results,
              --shard,
              $(JOB_COMPLETION_INDEX)/20,
            ]
          volumeMounts: [{ name: sweep, mountPath: /sweep }]
      volumes: [{ name: sweep, persistentVolumeClaim: { claimName: sweep } }]
