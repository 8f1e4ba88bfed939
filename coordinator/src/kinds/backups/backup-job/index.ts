/** Backup jobs: the tasks that nodes run for targets, backups and restores. */
import { defineKind } from '../../kind.ts'
import { onNodes } from './on-nodes.ts'
import { decideSetStateRelay } from './state-relay.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly SetStateRelay: { readonly target: string }
  }
}

/** Jobs have no API. Except for the relay of a state backup, their owners start and end them. */
export const backupJob = defineKind({ onNodes, decisions: { SetStateRelay: decideSetStateRelay } })
