# Translates a list of clips with KubeRay. `spool` is a volume that all pods share.
apiVersion: ray.io/v1
kind: RayJob
metadata: {name: translate}
spec:
  entrypoint: vidgen translate /spool/runs/street --inputs /spool/list.jsonl -o /spool/results --engine ray --address auto
  backoffLimit: 5  # if the head is lost, the entrypoint restarts and the batch resumes
  rayClusterSpec:
    rayVersion: "2.61.0"
    authOptions: {mode: token}  # KubeRay 1.5.1 or newer makes the token and gives it to all pods
    headGroupSpec:
      rayStartParams: {num-cpus: "0"}
      template: &pod
        spec:
          containers:
            - name: vidgen
              image: vidgen:0.3  # your image: rayproject/ray with vidgen-toolkit[cluster]
              resources: {limits: {cpu: 8, memory: 16Gi}}
              volumeMounts: [{name: spool, mountPath: /spool}]
          volumes: [{name: spool, persistentVolumeClaim: {claimName: spool}}]
    workerGroupSpecs:
      - {groupName: workers, replicas: 16, minReplicas: 0, maxReplicas: 64, rayStartParams: {}, template: *pod}
