/** Objects of Kubernetes that users write. */

/** What a claim asks for. */
export interface Claim {
  readonly name: string
  readonly mib: number
  readonly storageClass?: string
  /** The snapshot or claim whose data it begins with. */
  readonly source?: { readonly kind: 'VolumeSnapshot' | 'PersistentVolumeClaim'; name: string }
  readonly volumeMode?: 'Block' | 'Filesystem'
}

/** A claim for a volume. */
export function claimOf({ mib, name, source, storageClass = 'local', volumeMode }: Claim) {
  const apiGroup = source?.kind === 'VolumeSnapshot' ? 'snapshot.storage.k8s.io' : undefined
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name },
    spec: {
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: `${mib}Mi` } },
      storageClassName: storageClass,
      ...(source && { dataSource: { ...source, apiGroup } }),
      volumeMode,
    },
  }
}

/** A pod that uses claims, each as a device or as a directory. */
export function podOf(name: string, claims: readonly Claim[]) {
  const isBlock = ({ volumeMode }: Claim) => volumeMode === 'Block'
  const at = (claim: Claim) => ({ name: claim.name, mountPath: `/${claim.name}` })
  const devices = claims
    .filter(isBlock)
    .map((one) => ({ name: one.name, devicePath: at(one).mountPath }))

  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: {
      containers: [
        {
          name: 'app',
          image: 'app',
          volumeDevices: devices,
          volumeMounts: claims.filter((one) => !isBlock(one)).map(at),
        },
      ],
      volumes: claims.map((claim) => ({
        name: claim.name,
        persistentVolumeClaim: { claimName: claim.name },
      })),
    },
  }
}

/** A snapshot of the volume of a claim. */
export function snapshotOf(name: string, claim: string) {
  return {
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshot',
    metadata: { name },
    spec: {
      volumeSnapshotClassName: 'keelson',
      source: { persistentVolumeClaimName: claim },
    },
  }
}
