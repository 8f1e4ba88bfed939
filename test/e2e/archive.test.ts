/** Real agents keep the commit log in their data directories, and the key alone opens it. */
import {
  parseArchiveKey,
  readArchiveDirectory,
  replayArchives,
} from '@keelson/coordinator/store/archive'
import { ClusterServiceService, CreateUserTokenRequest, Role } from '@keelson/shared/api'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { startCluster } from '../programs/cluster.ts'
import { access, connect, until } from '../programs/index.ts'

it('the exported key recovers a change from the directory of an agent', async () => {
  await using cluster = await startCluster()
  const before = await cluster.keelson('cluster', 'status')
  expect(before.stdout).toMatch(/State archive: +not current: no node runs an agent that can keep/)

  cluster.startAgent('n1')
  const { authority, server, token } = await access(cluster.config)
  const admin = connect(server, authority, token)
  using _closed = { [Symbol.dispose]: () => admin.close() }

  await until('a current archive', async () => {
    const { status } = await admin.call(ClusterServiceService.getClusterStatus, {})
    return status?.archive?.recoverable || undefined
  })

  const shown = await cluster.keelson('cluster', 'archive', 'show')
  expect(shown.stdout).toMatch(/recoverable, current on 1 of 1 nodes[\s\S]*n1 +Current/)

  const exported = await cluster.keelson('cluster', 'archive-key', 'export')
  const key = parseArchiveKey(exported.stdout, 'the output')

  const request = CreateUserTokenRequest.fromPartial({ user: 'ada', role: Role.ROLE_VIEWER })
  const { userToken } = await admin.call(ClusterServiceService.createUserToken, request)

  await until('the token to be archived', async () => {
    const archives = [await readArchiveDirectory(cluster.path('agent', 'archive'))]
    const { store } = await replayArchives({ key, archives, clock: systemClock, rng: systemRng })
    return store.get(`userToken/${userToken!.id}`)
  })
})
