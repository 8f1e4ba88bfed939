/** Identifies the scratch volumes of restore tests. */
import { localName, type ObjectMeta } from '@keelson/shared/model'
import type { Labels } from './command.ts'

const SCRATCH_LABEL = 'keelson.io/restore-test'

/** The name and labels of a new scratch volume. */
export function scratchIdentity(uid: string): { readonly name: string; readonly labels: Labels } {
  return { name: `restore-test-${uid.slice(0, 8)}`, labels: { [SCRATCH_LABEL]: uid } }
}

/** The name must match the label, so that a copied label cannot get a user's volume deleted. */
export function isScratchVolume({ labels, name }: ObjectMeta): boolean {
  const uid = labels[SCRATCH_LABEL]
  return uid !== undefined && localName(name) === scratchIdentity(uid).name
}
