/** A deleted node's certificate is refused, even if a new node takes its name a moment later. */

import { NodeServiceService } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { enroll, renew } from '../../agent/src/connection/identity/enrollment.ts'
import type { Identity } from '../../agent/src/connection/identity/index.ts'
import { startCluster } from '../programs/cluster.ts'
import { access, connect } from '../programs/index.ts'

it("a deleted node's certificate is no longer accepted", async () => {
  await using cluster = await startCluster()
  const { authority, server, token } = await access(cluster.config)
  const admin = connect(server, authority, token)
  const { signal } = new AbortController()
  try {
    const join = (machineKey: string) =>
      enroll({
        servers: [server],
        joinToken: cluster.joinToken,
        node: 'n1',
        labels: {},
        clusterId: '',
        signal,
        machineKey: machineKey.repeat(64),
      })

    const renewed = (identity: Identity) =>
      renew(identity, { isExpired: false, machineKey: 'b'.repeat(64), servers: [server], signal })

    const first = await join('a')
    const deletion = { name: 'n1', dryRun: false, lost: false, acceptDataLoss: false }
    await admin.call(NodeServiceService.deleteNode, deletion)

    const second = await join('b')
    await expect(renewed(first)).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
      message: expect.stringContaining('it was issued to an earlier node called n1'),
    })
    expect(await renewed(await renewed(second))).toMatchObject({ node: 'n1' })
  } finally {
    admin.close()
  }
})
