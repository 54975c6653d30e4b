# The volume claim `sweep` holds bursts.yaml of examples/networks, and gets the results. Its pods may write at the same time: ReadWriteMany.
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
          image: peerster # of examples/containers/Dockerfile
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
