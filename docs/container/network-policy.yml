# Limits who can connect to the pods of kubernetes.yml; described in docs/operating/containers.md.
# It has no effect unless the cluster's network plugin enforces network policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zk
spec:
  podSelector:
    matchLabels: { app: zk }
  policyTypes: [Ingress]
  ingress:
    # Members only: a pod that reaches the quorum and election ports can read and change all data.
    # The client port is for `zklua status` in a member's pod.
    - from:
        - podSelector:
            matchLabels: { app: zk }
      ports:
        - { port: 2181 }
        - { port: 2888 }
        - { port: 3888 }
    # Clients and Prometheus: label their pods, or change this selector. It matches only pods of this namespace.
    # For another one, add `namespaceSelector` beside `podSelector`, without a dash of its own.
    - from:
        - podSelector:
            matchLabels: { zk-client: "true" }
      ports:
        - { port: 2181 }
        - { port: 7000 }
