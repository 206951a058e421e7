# Three agents that vote for the replicas of deployment-voters.yaml. They have a file of their own because they must
# outlive the replicas, which record the end of their work with them.
#   kubectl create secret generic shop-keys --from-literal=keys="$(openssl rand -base64 32)" \
#     --from-literal=token="$(openssl rand -hex 16)" \
#     --from-literal=metrics-token="$(openssl rand -hex 16)"
#   kubectl apply -f examples/deploy/voters.yaml -f examples/deploy/deployment-voters.yaml

apiVersion: v1
kind: Service
metadata:
  name: shop-voters
spec:
  clusterIP: None # headless: DNS gives the addresses of the pods
  publishNotReadyAddresses: true # they must find each other before they are ready
  selector:
    app: shop-voters
  ports:
    - { name: members-udp, protocol: UDP, port: 9999 }
    - { name: members-tcp, protocol: TCP, port: 9999 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: voter
spec:
  serviceName: shop-voters
  replicas: 3
  # at the first start, no voter votes before all three run; it also lets an update replace a pod with a bad image
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: shop-voters
  template:
    metadata:
      labels:
        app: shop-voters
    spec:
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false # no SEAFOAM_... variables for a service that has this name
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534 # may read the secret and write the state
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints: # the loss of one machine should not take two voters
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: shop-voters } }
      containers:
        - name: agent
          image: shop # the Python package contains the command
          imagePullPolicy: IfNotPresent # use a local image; with a registry, give each build its own tag
          command: [seafoam, agent]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: admin, containerPort: 7373 }
            - { name: members-udp, protocol: UDP, containerPort: 9999 }
            - { name: members-tcp, protocol: TCP, containerPort: 9999 }
          env:
            - { name: SEAFOAM_CLUSTER_NAME, value: shop }
            - name: SEAFOAM_NAME # a pod keeps its name, but not its address
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: SEAFOAM_LISTEN_IP # IPv4 or IPv6, as the cluster has it
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: SEAFOAM_MULTICAST_ENABLED, value: "false" }
            - name: SEAFOAM_LIGHTHOUSES
              value: >-
                voter-0=voter-0.shop-voters:9999,voter-1=voter-1.shop-voters:9999,voter-2=voter-2.shop-voters:9999
            - { name: SEAFOAM_KEYS_FILE, value: /run/seafoam/keys }
            - { name: SEAFOAM_STATE_DIR, value: /var/lib/seafoam/state }
            - { name: SEAFOAM_ADMIN_ADDRESS, value: "0.0.0.0:7373" } # with IPv6: "[::]:7373"
            - { name: SEAFOAM_ADMIN_TOKEN_FILE, value: /run/seafoam/token }
            - { name: SEAFOAM_METRICS_TOKEN_FILE, value: /run/seafoam/metrics-token }
          readinessProbe: # a rolling update waits until each voter has rejoined the quorum
            httpGet: { path: "/readyz?rollout=true", port: admin }
            periodSeconds: 2
          livenessProbe: # must not depend on others, or a partition restarts all pods
            httpGet: { path: /healthz, port: admin }
          volumeMounts:
            - { name: keys, mountPath: /run/seafoam, readOnly: true }
            - { name: state, mountPath: /var/lib/seafoam }
      volumes:
        - name: keys
          secret:
            secretName: shop-keys
            defaultMode: 0400 # fsGroup adds read access for its group
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Mi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop-voters
spec:
  maxUnavailable: 1 # draining machines keeps the quorum
  selector:
    matchLabels:
      app: shop-voters
