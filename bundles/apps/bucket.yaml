# A bucket in the SeaweedFS that serves the tenant.
kind: Bucket
plural: buckets
prefix: bucket-
description: An S3-compatible object storage bucket.
testStatus: Untested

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

values:
  store: ${platform.?tenant.?seaweedfs.orValue("")}
  secrets: ${spec.users.map(user, name + "-" + kebab(user))}

objects:
  claim:
    apiVersion: objectstorage.k8s.io/v1alpha1
    kind: BucketClaim
    metadata: { name: "${name}" }
    spec:
      bucketClassName: >-
        ${spec.storagePool == "" ? "" : spec.storagePool + "."}${
        spec.locking ? "lock." : ""}${store}
      protocols: [s3]

  $for user, settings in spec.users:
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
          resourceNames: ${secrets + [name]}
          verbs: [get, update, patch, delete]
    keysGrant:
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: { name: "${name}-keys" }
      roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "${name}-keys" }
      subjects: [{ kind: ServiceAccount, name: seaweedfs-buckets, namespace: "${store}" }]

ready: >-
  live.claim.status.bucketReady &&
  spec.users.all(user, live["user-" + user].status.accessGranted)
progress: >-
  ${store == "" ? "no SeaweedFS serves this tenant"
  : live.?claim.?status.?bucketReady.orValue(false) ? "the bucket is there"
  : "the bucket is being made"}

show:
  secrets: ${secrets}

example:
  locking: true
  storagePool: ssd
  users: { ann: {}, eve: { readonly: true } }
