# Added to the tutorial's kustomization.yaml: all three coordinators share the test node.
patches:
  - target: { kind: StatefulSet }
    patch: |
      - { op: remove, path: /spec/template/spec/affinity }
      # Saves CPU time; the readiness probe runs the same command.
      - { op: remove, path: /spec/template/spec/containers/1/livenessProbe }
      - { op: replace, path: /spec/template/spec/containers/1/readinessProbe/periodSeconds, value: 30 }
  - target: { kind: PersistentVolume, name: keelson-coordinator-2 }
    patch: |
      - { op: replace, path: /spec/hostPath/path, value: /var/lib/keelson-coordinator-2 }
  - target: { kind: PersistentVolume, name: keelson-coordinator-3 }
    patch: |
      - { op: replace, path: /spec/hostPath/path, value: /var/lib/keelson-coordinator-3 }
  # On a busy machine the layer can lose its Lease while it starts. `make operators` tests two replicas.
  - target: { kind: Deployment }
    patch: |
      - { op: replace, path: /spec/replicas, value: 1 }
      - op: test
        path: /spec/template/spec/containers/0/args/5
        value: --leader-lease=$(NAMESPACE)/keelson-kubernetes
      - { op: remove, path: /spec/template/spec/containers/0/args/5 }
