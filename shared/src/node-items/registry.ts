/**
 * Lists the schemas of all node items (the VMs, networks and other non-storage entries in a node's
 * desired state), and derives their TypeScript types.
 */

import type * as v from 'valibot'
import type { ItemPhase } from '../model/index.ts'
import { backupJob } from './backup-job.ts'
import { bgp } from './bgp.ts'
import { bridge } from './bridge.ts'
import type { Infer } from './fields.ts'
import { image } from './image.ts'
import { network } from './network.ts'
import { port } from './port.ts'
import { revokedPeers } from './revoked-peers.ts'
import { router } from './router.ts'
import { securityGroup } from './security-group.ts'
import { vmItemSchemas } from './vm.ts'
import { volumeCopy } from './volume-copy.ts'
import { volumeExport } from './volume-export.ts'
import { volumeImport } from './volume-import.ts'
import { wireguard } from './wireguard.ts'

type ObjectSchema = v.GenericSchema & { readonly entries: v.ObjectEntries }

/** The schemas of one kind. */
export interface ItemSchemas {
  /** Names the kind in errors. */
  readonly noun: string
  /** Of an item that should be present. */
  readonly spec: ObjectSchema
  /** All fields are optional, because an item can fail before the node has inspected it. */
  readonly status: ObjectSchema
  /** Replaces `spec` in an item that should be absent. */
  readonly removal?: ObjectSchema
  /** Replaces `spec` when an agent describes its ledger to a coordinator on hold. */
  readonly summary?: ObjectSchema
}

/** The schemas by the `kind` on the wire. */
export const ITEMS = {
  backupJob,
  bgp,
  bridge,
  image,
  machine: vmItemSchemas,
  network,
  port,
  revokedPeers,
  router,
  securityGroup,
  volumeCopy,
  volumeExport,
  volumeImport,
  wireguard,
} as const satisfies Record<string, ItemSchemas>

/** A kind that this release knows. */
export type ItemKind = keyof typeof ITEMS

/** The type of one of a kind's schemas; `object` if the kind does not have it. */
export type ItemPart<K extends ItemKind, Part extends keyof ItemSchemas> = {
  [Kind in ItemKind]: (typeof ITEMS)[Kind] extends Record<Part, infer S extends v.GenericSchema>
    ? Infer<S>
    : object
}[K]

/** What the coordinator asks of a node. */
export type ItemSpec<K extends ItemKind> = ItemPart<K, 'spec'>

/** What a node reports beside the phase and message. */
export type ItemStatus<K extends ItemKind> = ItemPart<K, 'status'>

/** An item that a node should have. */
export type PresentItem<K extends ItemKind = ItemKind> = {
  [Kind in ItemKind]: {
    readonly kind: Kind
    readonly uid: string
    readonly intent: 'Present'
    readonly spec: ItemSpec<Kind>
  }
}[K]

/** A node's report on one item. */
export interface ItemReport<K extends ItemKind = ItemKind> {
  readonly phase: ItemPhase
  /** Why the item is not as desired, or a warning if it is Ready. */
  readonly message: string
  readonly status: ItemStatus<K>
}
