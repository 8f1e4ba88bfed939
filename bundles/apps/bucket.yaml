# A bucket in the SeaweedFS that serves the tenant.
kind: Bucket
plural: buckets
prefix: bucket-
description: An S3-compatible object storage bucket.
testStatus: Tested

spec:
  locking:
    {
      type: boolean,
      default: false,
      description: Enable object lock with a retention period of one year.,
    }
  storagePool:
    type: string
    default: ""
    maxLength: 63
    pattern: ^([a-z0-9]([a-z0-9-]*[a-z0-9])?)?$
    description: SeaweedFS disk pool to use; empty allows any disk.
  users:
    is: byName
    description: Users by name. Each user gets a Secret with access keys.
    default: { admin: { readonly: false } }
    additionalProperties:
      properties:
        readonly: { type: boolean, default: false, description: Give the user read-only access. }
rules:
  - rule: self.locking == oldSelf.locking && self.storagePool == oldSelf.storagePool
    message: locking and storagePool are immutable; create a new bucket and copy the data

reads:
  currentClaim:
    apiVersion: objectstorage.k8s.io/v1alpha1
    kind: BucketClaim
    metadata: { name: "${name}" }
  currentAccesses:
    apiVersion: objectstorage.k8s.io/v1alpha1
    kind: BucketAccess
    metadata: { labels: "${labels}" }
  labeledSecrets: { apiVersion: v1, kind: Secret, metadata: { labels: "${labels}" } }

values:
  classParts: ${live.?currentClaim.?spec.?bucketClassName.orValue("").split(".")}
  # A bucket stays in its SeaweedFS when another one starts to serve the tenant.
  store: >-
    ${live.?currentClaim.?status.?bucketName.orValue("") != ""
    ? classParts[classParts.size() - 1] : platform.?tenant.?seaweedfs.orValue("")}
  secrets: ${spec.users.map(user, name + "-" + kebab(user))}
  accesses: ${live.?currentAccesses.?items.orValue([])}
  existing: ${accesses.map(access, access.metadata.name)}
  granted:
    $for access in accesses:
      $if access.?status.?accessGranted.orValue(false):
        ${access.metadata.name}: ${access.spec.bucketAccessClassName}
  # COSI ignores changes to a granted access, so it is deleted and created again.
  outdated:
    - $for user, settings in spec.users:
        - $for access in [name + "-" + kebab(user)]:
            - $if access in granted && granted[access].startsWith("readonly.") != settings.readonly:
                - ${access}
  # Users are added one at a time, because SeaweedFS can lose one of two simultaneous grants.
  missing: ${secrets.filter(access, !(access in existing))}
  next: "${missing.size() > 0 && granted.size() == existing.size() ? [missing[0]] : []}"
  wanted: ${existing.filter(access, !(access in outdated)) + next}

objects:
  claim:
    apiVersion: objectstorage.k8s.io/v1alpha1
    kind: BucketClaim
    metadata:
      name: ${name}
      # COSI 0.2.2 can fail to add its finalizer, and would then keep the bucket after its claim.
      # It never removes the finalizer from a claim that has no bucket.
      $if live.?currentClaim.?status.?bucketName.orValue("") != "":
        finalizers: [cosi.objectstorage.k8s.io/bucketclaim-protection]
    spec:
      bucketClassName: >-
        ${spec.storagePool == "" ? "" : spec.storagePool + "."}${
        spec.locking ? "lock." : ""}${store}
      protocols: [s3]

  $for user, settings in spec.users:
    $if (name + "-" + kebab(user)) in wanted:
      user-${user}:
        apiVersion: objectstorage.k8s.io/v1alpha1
        kind: BucketAccess
        metadata: { name: "${name}-${kebab(user)}" }
        spec:
          bucketClaimName: ${name}
          bucketAccessClassName: '${settings.readonly ? "readonly." : ""}${store}'
          credentialsSecretName: ${name}-${kebab(user)}
          protocol: s3

  # SeaweedFS writes the keys of users here, and may see no other Secret.
  $if store != "":
    keys:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: { name: "${name}-keys" }
      rules:
        - { apiGroups: [""], resources: [secrets, events], verbs: [create] }
        - apiGroups: [""]
          resources: [secrets]
          # Without any name, a Role is about all of them.
          # The Secret of a removed user is listed until the driver has deleted it.
          resourceNames: ${secrets + [name] + existing.filter(access, !(access in secrets))}
          verbs: [get, update, patch, delete]
    keysGrant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: { name: "${name}-keys" }
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "${name}-keys" }
      subjects: [{ kind: ServiceAccount, name: seaweedfs-buckets, namespace: "${store}" }]

# The driver creates the Secrets without an owner or labels.
patches:
  - $for access, class in granted:
      - $if !live.labeledSecrets.items.exists(secret, secret.metadata.name == access):
          apiVersion: v1
          kind: Secret
          metadata: { name: "${access}", labels: "${labels}" }

# COSI cannot release accesses and Secrets without their claim. The SeaweedFS app revokes the keys.
cleanup:
  - apiVersion: objectstorage.k8s.io/v1alpha1
    kind: BucketAccess
    labels: ${labels}
    finalizers: [cosi.objectstorage.k8s.io/bucketaccess-protection]
  - apiVersion: v1
    kind: Secret
    labels: ${labels}
    finalizers: [cosi.objectstorage.k8s.io/secret-protection]
  - { apiVersion: objectstorage.k8s.io/v1alpha1, kind: BucketClaim, labels: "${labels}" }

ready: >-
  live.claim.status.bucketReady &&
  spec.users.all(user, live["user-" + user].status.accessGranted)
progress: >-
  ${store == "" ? "no SeaweedFS serves this tenant: set seaweedfs: true in its Tenant or an ancestor"
  : !live.?claim.?status.?bucketReady.orValue(false) ? "creating the bucket"
  : string(secrets.filter(access, access in granted && access in wanted).size())
  + " of " + string(secrets.size()) + " users have keys"}

show:
  secrets: ${secrets}

example:
  locking: true
  storagePool: ssd
  users: { ann: {}, eve: { readonly: true } }
