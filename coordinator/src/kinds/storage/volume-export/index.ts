/** Volume exports: a node sends a snapshot as qcow2, for a download or for a new image. */
import type { DirectOnNodes } from '../../common/on-nodes.ts'
import { defineKind } from '../../kind.ts'
import {
  completeExport,
  decideAdvanceExport,
  decideCompleteImage,
  decideEndExport,
  decideExportVolume,
  failExport,
  reportProgress,
} from './export.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly ExportVolume: { readonly name: string }
    /** `idleMs` is the time since the export last made progress. */
    readonly AdvanceExport: { readonly uid: string; readonly idleMs: number }
    readonly EndExport: { readonly uid: string; readonly isComplete?: boolean }
    readonly CompleteImage: { readonly uid: string; readonly sha256: string }
  }
}

/** An export keeps nothing on its node, so it is dropped instead of being sent as Absent. */
const onNodes: DirectOnNodes<'volumeExport'> = {
  item: 'volumeExport',
  assignedTo: (state, node) =>
    [...state.table('volumeExport').values()]
      .filter((record) => record.node === node && record.phase === 'Sending')
      .map(({ uid }) => ({ kind: 'volumeExport', name: uid, node, uid, isLeaving: false })),
  desired(state, uid) {
    const record = state.table('volumeExport').get(uid)
    return record && { uid, spec: { snapshotUid: uid, sizeBytes: record.sizeBytes } }
  },
  observed(draft, { uid }, { message, phase }) {
    const record = draft.get('volumeExport', uid)
    if (record?.phase !== 'Sending') return

    if (phase === 'Failed') {
      failExport(draft, record, message)
    } else if (phase === 'Pending') {
      if (message !== '' && message !== record.message) reportProgress(draft, record, message)
    } else if (record.image) {
      // The node is done, yet storing the complete image would have ended the export by now.
      failExport(draft, record, 'the coordinator has lost the copy')
    } else {
      completeExport(draft, record)
    }
  },
  // AdvanceExport fails the exports of a node that is gone.
  forgetNode: () => undefined,
}

export const volumeExport = defineKind({
  onNodes,
  decisions: {
    ExportVolume: decideExportVolume,
    AdvanceExport: decideAdvanceExport,
    EndExport: decideEndExport,
    CompleteImage: decideCompleteImage,
  },
})
