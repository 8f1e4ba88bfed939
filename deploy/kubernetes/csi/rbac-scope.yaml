# Keeps the layer from turning its rights into greater ones. RBAC cannot say "in every namespace but these".
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: keelson-layer-scope
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - { apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"] }
  matchConditions:
    # The layer can give its rights to tenants' accounts and get their tokens, so they have the same limits.
    - name: layer-or-tenant
      expression: |-
        request.userInfo.username == 'system:serviceaccount:keelson-csi:keelson-kubernetes' ||
        request.userInfo.username.startsWith('system:serviceaccount:tenant-')
  variables:
    - name: resource
      expression: |-
        request.resource.resource + (request.?subResource.orValue('') == '' ? '' : '/' + request.subResource) +
        (request.resource.group == '' ? '' : '.' + request.resource.group)
    - name: space
      expression: request.?namespace.orValue('')
    - name: name
      expression: "(object == null ? oldObject : object).metadata.name"
    - name: isWritten
      expression: request.operation in ['CREATE', 'UPDATE']
    - name: spaceLabels
      expression: |-
        variables.resource == 'namespaces'
        ? (oldObject == null ? {} : oldObject.metadata.?labels.orValue({}))
        : (namespaceObject == null ? {} : dyn(namespaceObject).metadata.?labels.orValue({}))
    - name: isProtected
      expression: |-
        (variables.space.matches('^(kube-|cozy-|keelson$|keelson-|flux-system$)') && variables.space != 'cozy-public') ||
        'keelson.io/protected' in variables.spaceLabels
    - name: isTenantRole
      expression: variables.name.matches('^keelson:tenant($|:)')
    # Fluent Bit reads this file on every node, and other plugins than `http` can run commands there.
    # An output takes only the logs of the tenant that it goes to.
    - name: isLogOutputs
      expression: |-
        variables.space == 'cozy-monitoring' && variables.resource == 'configmaps' &&
        variables.name == 'tenant-log-outputs' && variables.isWritten && !has(object.binaryData) &&
        object.?data.orValue({}).all(key, key == 'tenants.conf' && object.data[key].matches(
          r'^(\[OUTPUT\]\n +Name http\n +Match_Regex [!-~]+\n +Host vlinsert-generic\.tenant-[a-z0-9-]+\.svc\n( +(Port|URI|Format|Json_date_format|Compress|Workers|net\.connect_timeout) [!-~]+\n)+)*$') &&
          object.data[key].split('[OUTPUT]\n').all(output, output == '' ||
            output.split('\n')[1].trim() ==
              'Match_Regex ^kube[.][^_]+_' + output.split('\n')[2].split('.')[1] + '(-[^_]+)?_[^_]+$'))
    - name: pods
      expression: |-
        !variables.isWritten ? [] :
        variables.resource == 'pods' && request.operation == 'CREATE' ? [object.spec] :
        variables.resource in ['deployments.apps', 'statefulsets.apps', 'jobs.batch'] ? [object.spec.template.spec] :
        variables.resource == 'cronjobs.batch' ? [object.spec.jobTemplate.spec.template.spec] : []
  validations:
    # A workload or Secret there could take the identity of a more powerful account.
    - expression: |-
        !variables.isProtected || variables.isLogOutputs ||
        variables.resource in ['events', 'events.events.k8s.io', 'ingresses/status.networking.k8s.io',
          'persistentvolumeclaims', 'pods/eviction'] ||
        (variables.space == 'keelson-csi' && variables.resource == 'leases.coordination.k8s.io') ||
        (variables.space == 'keelson-csi' && variables.resource in ['pods', 'pods/resize'] &&
          variables.name.startsWith('vm-memory-') &&
          variables.pods.all(pod, !pod.?automountServiceAccountToken.orValue(true) && !has(pod.volumes)))
      messageExpression: "'the namespace ' + variables.space + ' is protected from Keelson and its tenants'"
      reason: Forbidden
    - expression: |-
        variables.pods.all(pod,
          !pod.?hostNetwork.orValue(false) && !pod.?hostPID.orValue(false) && !pod.?hostIPC.orValue(false) &&
          pod.?volumes.orValue([]).all(volume, !has(volume.hostPath)) &&
          (pod.containers + pod.?initContainers.orValue([])).all(container,
            !container.?securityContext.?privileged.orValue(false) &&
            container.?securityContext.?capabilities.?add.orValue([]).all(added, added == 'NET_BIND_SERVICE')))
      message: a pod may not be privileged, add capabilities, or use its node's files or namespaces
      reason: Forbidden
    # Pod Security admission keeps operators from making such pods for the layer.
    - expression: |-
        variables.resource != 'namespaces' || !variables.isWritten ||
        object.metadata.?labels.orValue({}).all(key, !key.startsWith('pod-security.kubernetes.io/') ||
          object.metadata.labels[key] == variables.spaceLabels[?key].orValue('')) &&
        variables.spaceLabels.all(key, !key.startsWith('pod-security.kubernetes.io/') || key in object.metadata.labels)
      message: the Pod Security level of a namespace may not be changed
      reason: Forbidden
    - expression: variables.resource != 'pods' || request.operation != 'UPDATE' || object.spec == oldObject.spec
      message: only the metadata of a pod may be changed
      reason: Forbidden
    - expression: variables.resource != 'persistentvolumes' || request.operation != 'CREATE' || has(object.spec.csi)
      message: a PersistentVolume must use CSI
      reason: Forbidden
    # Without a kubeconfig, Flux would apply it to this cluster as an administrator.
    - expression: |-
        !(variables.resource in ['helmreleases.helm.toolkit.fluxcd.io', 'kustomizations.kustomize.toolkit.fluxcd.io']) ||
        !variables.isWritten || has(object.spec.kubeConfig)
      message: a HelmRelease or Kustomization must have spec.kubeConfig
      reason: Forbidden
    - expression: |-
        variables.resource != 'rolebindings.rbac.authorization.k8s.io' || !variables.isWritten ||
        !object.roleRef.name.startsWith('keelson:') || variables.space.startsWith('tenant-')
      message: the roles of tenants may be bound only in their namespaces
      reason: Forbidden
    - expression: |-
        variables.resource != 'clusterrolebindings.rbac.authorization.k8s.io' ||
        (variables.name.contains('tenant-') && (!variables.isWritten || (object.roleRef.name == variables.name &&
          object.?subjects.orValue([]).all(one, one.kind == 'ServiceAccount' && one.namespace.startsWith('tenant-')))))
      message: a ClusterRoleBinding must have the name of its role, with a tenant's namespace in it, and bind only tenants' accounts
      reason: Forbidden
    - expression: |-
        variables.resource != 'clusterroles.rbac.authorization.k8s.io' || variables.isTenantRole ||
        variables.name.contains('tenant-')
      message: the name of a ClusterRole must contain a tenant's namespace
      reason: Forbidden
    - expression: |-
        variables.resource != 'clusterroles.rbac.authorization.k8s.io' || !variables.isWritten ||
        object.metadata.?labels.orValue({}).all(key, !key.contains('aggregate-to') || key.startsWith('rbac.cozystack.io/'))
      message: a ClusterRole may extend only the roles of tenants
      reason: Forbidden
    # The layer has `escalate` on these.
    - expression: |-
        variables.resource != 'clusterroles.rbac.authorization.k8s.io' || !variables.isWritten ||
        !variables.isTenantRole || variables.name.endsWith(':base') ||
        (object.rules == (oldObject == null ? null : oldObject.rules) &&
          object.aggregationRule.clusterRoleSelectors.all(selector, size(selector.matchLabels) > 0 &&
            selector.matchLabels.all(key, key.startsWith('rbac.cozystack.io/aggregate-to-tenant'))))
      message: a role of tenants may only collect the roles that are labelled for them
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: keelson-layer-scope
spec:
  policyName: keelson-layer-scope
  validationActions: [Deny]
