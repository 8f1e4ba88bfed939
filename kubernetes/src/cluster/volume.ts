/** Finds a Keelson volume's PersistentVolumeClaim and the nodes that use it. */
import type { Volume } from '@keelson/shared/api'

/** Label with the namespace of the claim that a volume was made for. */
export const CLAIM_NAMESPACE = 'csi.keelson.io/claim-namespace'
/** Label with the name of that claim. */
export const CLAIM_NAME = 'csi.keelson.io/claim-name'

/** "namespace/name" of the claim that a volume was made for; undefined if for none. */
export function claimOf({ meta }: Volume): string | undefined {
  const { [CLAIM_NAME]: name, [CLAIM_NAMESPACE]: namespace } = meta!.labels
  return name && namespace ? `${namespace}/${name}` : undefined
}

/** Whether other nodes can reach its data. */
export function isReplicated({ status }: Volume): boolean {
  return status!.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)
}

/** Nodes that may write to it; one without replication belongs to the node it is on. */
export function volumeWriterNodes(volume: Volume): readonly string[] {
  const { attachments, replicas } = volume.status!
  return (isReplicated(volume) ? attachments : replicas).map(({ node }) => node)
}
