# Three members that are also voters, so that they can have a leader. With more replicas, the first
# three remain the voters. Without a leader, remove SEAFOAM_LIGHTHOUSES, SEAFOAM_STATE_DIR and its
# volume, and set SEAFOAM_INITIAL_HOSTS to shop-members.
#   openssl rand -base64 32 > keys && kubectl create secret generic shop-keys --from-file=keys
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
  podManagementPolicy: Parallel # the first one is not ready before there is a second one
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      terminationGracePeriodSeconds: 30 # leaving takes 5 s at most
      enableServiceLinks: false # no SEAFOAM_... variables for a service that has this name
      containers:
        - name: shop
          image: shop
          ports:
            - { name: http, containerPort: 8000 }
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
          readinessProbe: # 503 while it is alone
            httpGet: { path: /health, port: http }
            periodSeconds: 2
          livenessProbe: # must not depend on others, or a partition restarts all pods
            httpGet: { path: /members, port: http }
          volumeMounts:
            - { name: keys, mountPath: /run/seafoam, readOnly: true }
            - { name: state, mountPath: /var/lib/seafoam }
      volumes:
        - name: keys
          secret:
            secretName: shop-keys
            defaultMode: 0400 # a container that does not run as root also needs an fsGroup
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Mi
