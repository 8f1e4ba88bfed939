/**
 * `keelson cluster ca rotate` and `retire`: move all nodes to a new CA, then stop trusting the old
 * one.
 */
import {
  CaStage,
  type CaStatus,
  ClusterServiceService,
  RetireCaResponse,
  RotateCaResponse,
} from '@keelson/shared/api'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { describe } from '../../../output/index.ts'
import { outcomeView, requireResponseField } from '../../../resource/index.ts'
import { defineVerb, mutationFlags, type Session, toggle, waitFlags } from '../../../verb/index.ts'
import { prepareArchiveSecret, saveArchiveKey } from '../lifecycle/saved-key.ts'
import { fetchStatus, stageText, statusView } from './status.ts'
import { trustBundle } from './trust.ts'

const POLL_MS = 500

/** `cluster ca rotate`. */
export const rotate = defineVerb({
  name: 'rotate',
  summary: 'create a new CA and move all nodes to it',
  description:
    'Both CAs are trusted until you run "cluster ca retire", so existing clients keep working. ' +
    'The state archive gets a new key, so earlier keys and backups no longer open it. That key ' +
    'and your CLI context are saved. If a rotation is in progress, the command waits for that one.',
  flags: { ...mutationFlags, ...waitFlags },
  examples: ['cluster ca rotate', 'cluster ca rotate --no-wait'],
  async run({ flags: { dryRun, wait }, session }) {
    const client = await session.client()
    const isNew = !dryRun && !(await fetchStatus(session)).next
    const archiveSecret = isNew ? await prepareArchiveSecret(session) : undefined
    const response = await client.call(ClusterServiceService.rotateCa, { archiveSecret, dryRun })
    if (dryRun) {
      const outcome = response.status?.next ? 'is being rotated already' : 'would be rotated'
      return session.print(outcomeView('cluster/ca', outcome, RotateCaResponse.toJSON(response)))
    }

    await updateContext(session)
    await saveArchiveKey(session)
    session.progress.note('replace your copies of the archive key, and take a new backup')
    await session.print(statusView(await (wait ? waitForNodes(session) : fetchStatus(session))))
  },
})

/** `cluster ca retire`. */
export const retire = defineVerb({
  name: 'retire',
  summary: 'complete a rotation: stop trusting the old CA and delete its key',
  description:
    'Fails while nodes or clients have not followed, or if no cluster backup has the new CA. ' +
    'Existing join tokens stop working. This cannot be undone.',
  flags: {
    ignoreNodes: toggle('proceed despite pending nodes, which must then be enrolled again'),
    ignoreClients: toggle('proceed despite clients that are not known to trust the new CA'),
    ...mutationFlags,
  },
  examples: ['cluster ca retire --dry-run', 'cluster ca retire --ignore-clients'],
  async run({ flags: { dryRun, ignoreClients, ignoreNodes }, session }) {
    // Otherwise --ignore-clients could lock out the caller.
    if (!dryRun) await updateContext(session)

    // The rotation may have been started elsewhere.
    if (!dryRun) await saveArchiveKey(session)

    const client = await session.client()
    const request = { dryRun, ignoreClients, ignoreNodes }
    const response = await client.call(ClusterServiceService.retireCa, request)
    if (!dryRun) await updateContext(session)

    const { pendingNodes } = requireResponseField(response.status, 'CA status')
    await session.print({
      json: RetireCaResponse.toJSON(response),
      names: ['cluster/ca'],
      human({ paint }) {
        const to = describe(paint)
        to.line(dryRun ? 'The old CA would be retired.' : 'The old CA is retired.')
        to.fields([
          ['Nodes to enroll again', pendingNodes.map(({ name }) => name).join(', '), 'warning'],
          ['Join tokens to replace', response.joinTokenIds.join(', ')],
          ['Next step', dryRun ? '' : 'keelson cluster backup create FILE'],
        ])

        return to.text()
      },
    })
  },
})

/** A context that cannot be updated does not stop the rotation. */
async function updateContext(session: Session): Promise<void> {
  try {
    const { path } = await trustBundle(session)
    session.progress.note(`saved the cluster's CA certificates in ${path}`)
  } catch (error) {
    session.progress.warn(`the CLI context may be out of date: ${errorChain(error)}`)
  }
}

/** Waits, across leader changes, for the nodes that need no help. Progress resets the timeout. */
async function waitForNodes(session: Session): Promise<CaStatus> {
  const { progress, terminal, timeoutMs } = session
  const { clock, signal } = terminal
  let line = ''
  let deadline = clock.now() + timeoutMs
  try {
    while (clock.now() < deadline) {
      const status = await fetchStatus(session).catch((error) => {
        if (!isCode(error, 'UNAVAILABLE')) throw error
      })
      if (status && !isProgressing(status)) return status

      const next = status ? `${stageText(status)}: ${status.pendingNodes.length} left` : line
      if (next !== line) deadline = clock.now() + timeoutMs

      line = next
      progress.show(line)
      await sleep(clock, POLL_MS, signal)
    }
  } finally {
    progress.clear()
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', 'some nodes have not followed the rotation yet', {
    details: ['the rotation continues; keelson cluster ca status names them'],
  })
}

function isProgressing({ pendingNodes, stage }: CaStatus): boolean {
  if (pendingNodes.some(({ progressing }) => progressing)) return true

  // The leader is about to start the next stage, unless an online node prevents it.
  return stage === CaStage.CA_STAGE_TRUSTING && !pendingNodes.some(({ online }) => online)
}
