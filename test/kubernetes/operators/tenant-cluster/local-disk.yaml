# Workers import their disk from the test node's web server instead of a registry.
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata:
  name: local-disk
spec:
  matchConstraints:
    resourceRules:
      - operations: [CREATE]
        apiGroups: [cdi.kubevirt.io]
        apiVersions: [v1beta1]
        resources: [datavolumes]
  matchConditions:
    - { name: registry, expression: "object.spec.?source.?registry.hasValue()" }
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          [JSONPatch{
            op: "replace",
            path: "/spec/source",
            value: {"http": {"url": "http://10.244.0.1:8080/worker.qcow2"}}
          }]
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: local-disk
spec:
  policyName: local-disk
