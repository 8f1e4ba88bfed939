# Pods use imported images only, and request little CPU so that a whole cluster's pods fit on the node.
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata:
  name: test-node
spec:
  matchConstraints:
    resourceRules:
      - { operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods] }
  matchConditions:
    # An apply configuration fails on a container that lists a port twice, as virt-api does.
    - name: unique-ports
      expression: |
        object.spec.?containers.orValue([]).all(container, container.?ports.orValue([]).all(port,
          container.ports.exists_one(other, other.containerPort == port.containerPort && other.protocol == port.protocol)))
  reinvocationPolicy: IfNeeded
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: |
          Object{spec: Object.spec{
            containers: object.spec.?containers.orValue([]).map(container, Object.spec.containers{
              name: container.name,
              imagePullPolicy: "Never",
              resources: Object.spec.containers.resources{requests: {"cpu": "10m"}}
            })
          }}
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: |
          Object{spec: Object.spec{
            initContainers: object.spec.?initContainers.orValue([]).map(container, Object.spec.initContainers{
              name: container.name,
              imagePullPolicy: "Never",
              resources: Object.spec.initContainers.resources{requests: {"cpu": "10m"}}
            })
          }}
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: test-node
spec:
  policyName: test-node
