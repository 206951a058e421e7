# Runs a command once for its name, however often the Job is created or its pod is restarted. It needs the secret and
# the rights of deployment.yaml, and has the same settings. The application need not run.
#   kubectl create -f examples/deploy/job.yaml

apiVersion: batch/v1
kind: Job
metadata: { generateName: announce- }
spec:
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: shop
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: announce
          image: shop
          imagePullPolicy: IfNotPresent
          command: [seafoam, once, announce-version-7, --, echo, announced]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - { name: SEAFOAM_ARBITER, value: kubernetes }
            - name: SEAFOAM_KEYS
              valueFrom: { secretKeyRef: { name: shop-keys, key: keys } }
            - { name: SEAFOAM_CLUSTER_NAME, value: shop }
            - { name: SEAFOAM_ADMIN_ADDRESS, value: "127.0.0.1:7373-7404" }
