import { expect, it } from 'vitest'
import { pendingAssignments } from '../../../testing/assignments.ts'
import { prepareCluster } from '../../../testing/operations/index.ts'
import { DUAL_PRIMARY_MS } from './live-migration.ts'
import { volumesToAttach } from './on-nodes.ts'

it("attaches a running VM's volume on the source again if its live migration began without that attachment", async () => {
  const prepare = ['vm create web --volumes v --nodes a', 'vm update web --nodes a,b']
  const { attempt, run, state } = await prepareCluster({ prepare })
  const attach = (node: string, sharedMs: number) =>
    attempt('AttachVolume', { volume: 'v', node, sharedMs, force: false })

  const missingAttachments = () =>
    [...state.table('hostItem').values()].flatMap((assignment) =>
      volumesToAttach(state, assignment).map((volume) => `${volume} on ${assignment.node}`),
    )

  // A migration that ends during a partition can leave a running guest without its attachment.
  run('DetachVolume', 'v', { volume: 'v', node: 'a' })
  run('MoveVirtualMachine', 'web', { name: 'web', toNode: 'b' })
  run('TellCarriers', '', { carriers: pendingAssignments(state) })

  expect(attach('b', DUAL_PRIMARY_MS)?.code).toBe('FAILED_PRECONDITION')
  expect(missingAttachments()).toEqual(['v on a'])

  expect(attach('a', 0)).toBeUndefined()
  expect(attach('b', DUAL_PRIMARY_MS)).toBeUndefined()
  expect(state.volumes.get('v')!.status.attachments).toMatchObject([{ node: 'a' }, { node: 'b' }])
})
