/**
 * Simulates DRBD 8.4's policy `resource-and-stonith` with a handler that fails. It freezes a
 * primary only at the loss of a peer that might have current data. A peer that is resyncing, has
 * lost its disk or shuts down in an orderly way leaves the primary writing to one disk.
 */
import { QUORUM_OFF } from '../quorum-setting.ts'
import { compareGenerations } from './metadata.ts'
import {
  attachedMetadataOf,
  type Fabric,
  type Link,
  type Member,
  nodeOf,
  peerOf,
  type ReplicaGroup,
} from './replica-group.ts'

/** Whether the node has the policy. It is an option of the disk. */
export function usesFencing({ profile }: Fabric, member: Member): boolean {
  return profile.kind !== 'Full' && member.setting !== QUORUM_OFF && member.volume !== undefined
}

/** Freezes the primaries at the ends of a link that has dropped. */
export function freezeAtLoss(fabric: Fabric, link: Link): void {
  for (const end of link.up ? link.ends : []) {
    const peerDisk = attachedMetadataOf(peerOf(link, end))?.state
    const isPeerBehind = peerDisk === 'Inconsistent' || peerDisk === 'Outdated'
    if (end.primary && usesFencing(fabric, end) && !isPeerBehind) end.isFrozen = true
  }
}

/** Before a handshake, has a frozen primary resend its pending writes rather than resync them. */
export function resendFrozenWrites(group: ReplicaGroup, link: Link): void {
  const [a, b] = link.ends.map(attachedMetadataOf)
  if (!a || !b || compareGenerations(a, b) !== 'equal') return

  // Two primaries refuse each other. Their marks must stay for the resync after a crash.
  if (link.ends.every(({ primary }) => primary)) return

  for (const write of group.writes) {
    if (!write.primary.isFrozen || !link.ends.includes(write.primary)) continue

    write.sent = undefined
    a.dirt.get(nodeOf(link.ends[1]))?.blocks.delete(write.offset)
    b.dirt.get(nodeOf(link.ends[0]))?.blocks.delete(write.offset)
  }
}

/** Any successful handshake ends a freeze, even with a peer that still needs a resync. */
export function thawAtConnect({ ends }: Link): void {
  for (const end of ends) {
    end.isFrozen = false
    if (ends.every(({ volume }) => volume)) end.isUnproven = false
  }
}
