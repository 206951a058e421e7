# Three members that are also voters, so that they can have a leader and jobs. With more replicas, the
# first three remain the voters. Do not scale below three. docs/reference/kubernetes.md explains this file.
#   kubectl create secret generic shop-keys --from-literal=keys="$(openssl rand -base64 32)" \
#     --from-literal=token="$(openssl rand -hex 16)" \
#     --from-literal=metrics-token="$(openssl rand -hex 16)"
#   kubectl apply -f examples/deploy/kubernetes.yaml

apiVersion: v1
kind: Service
metadata:
  name: shop-members
spec:
  clusterIP: None # headless: DNS gives the addresses of the pods
  publishNotReadyAddresses: true # they must find each other before they are ready
  selector:
    app: shop
  ports:
    - { name: members-udp, protocol: UDP, port: 9999 }
    - { name: members-tcp, protocol: TCP, port: 9999 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop-members
  replicas: 3
  # at the first start, no voter votes before all three run; it also lets an update replace a pod with a bad image
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      terminationGracePeriodSeconds: 30 # up to 20 s for the work to stop, and 5 s to leave
      shareProcessNamespace: true # as process 1, Python would ignore a SIGTERM during its start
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
          labelSelector: { matchLabels: { app: shop } }
      containers:
        - name: shop
          image: shop
          imagePullPolicy: IfNotPresent # use a local image; with a registry, give each build its own tag
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          ports:
            - { name: http, containerPort: 8000 }
            - { name: admin, containerPort: 7373 }
            - { name: members-udp, protocol: UDP, containerPort: 9999 }
            - { name: members-tcp, protocol: TCP, containerPort: 9999 }
          env:
            - name: SEAFOAM_NAME # a pod keeps its name, but not its address
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: SEAFOAM_LISTEN_IP # IPv4 or IPv6, as the cluster has it
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: SEAFOAM_MULTICAST_ENABLED, value: "false" }
            - name: SEAFOAM_LIGHTHOUSES
              value: >-
                shop-0=shop-0.shop-members:9999,shop-1=shop-1.shop-members:9999,shop-2=shop-2.shop-members:9999
            - { name: SEAFOAM_KEYS_FILE, value: /run/seafoam/keys }
            - { name: SEAFOAM_STATE_DIR, value: /var/lib/seafoam/state }
            - { name: SEAFOAM_ADMIN_ADDRESS, value: "0.0.0.0:7373" } # with IPv6: "[::]:7373"
            - { name: SEAFOAM_ADMIN_TOKEN_FILE, value: /run/seafoam/token }
            - { name: SEAFOAM_METRICS_TOKEN_FILE, value: /run/seafoam/metrics-token }
          startupProbe: # the other probes begin when the application has started, within 5 minutes
            # without it, an update continues before the maps are loaded, and the liveness probe
            # kills an application that needs over 30 s to start
            tcpSocket: { port: http }
            periodSeconds: 2
            failureThreshold: 150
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
  volumeClaimTemplates: # without a persistent state_dir, claims, tasks, locks and maps fail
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
  name: shop
spec:
  maxUnavailable: 1 # draining machines keeps the quorum
  selector:
    matchLabels:
      app: shop
