import type { Services } from '@keelson/shared/client'
import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import type { ApiServer } from '../api-server/index.ts'
import { refreshCaBundle, refreshSecret, tokenSecrets } from './secrets.ts'

const HOUR_MS = 3_600_000

/** A coordinator's join tokens, and a Secret with optimistic concurrency. */
function fixture() {
  const tokens = new Map<string, Date>()
  let issued = 0
  let secret = { metadata: { resourceVersion: 0 }, data: { token: '' } }
  const api = {
    get: async () => secret,
    async patch(_: unknown, __: string, change: typeof secret & { stringData: { token: string } }) {
      const { resourceVersion } = secret.metadata
      if (change.metadata.resourceVersion !== resourceVersion) {
        throw new KeelsonError('ABORTED', 'conflict')
      }

      const data = { token: btoa(change.stringData.token) }
      secret = { metadata: { resourceVersion: resourceVersion + 1 }, data }
    },
  } as unknown as ApiServer

  function refreshAt(hour: number): Promise<boolean> {
    const now = hour * HOUR_MS
    const cluster = {
      listJoinTokens: async () => ({
        joinTokens: [...tokens].map(([id, expiresAt]) => ({ id, expiresAt })),
      }),
      async createJoinToken({ validForSeconds }: { validForSeconds: number }) {
        tokens.set(`${++issued}`, new Date(now + validForSeconds * 1_000))
        return { token: `kjt.${issued}.secret` }
      },
      deleteJoinToken: async ({ id }: { id: string }) => tokens.delete(id),
    } as unknown as Services['cluster']

    return refreshSecret(api, tokenSecrets(cluster, '', now)[1]!)
  }

  return { refreshAt, stored: () => atob(secret.data.token), tokens }
}

it('replaces the join token at half its lifetime, and when it is revoked', async () => {
  const { refreshAt, stored, tokens } = fixture()
  expect([await refreshAt(0), await refreshAt(11), await refreshAt(13)]).toEqual([
    true,
    false,
    true,
  ])
  tokens.clear()
  await refreshAt(14)
  expect(stored()).toBe('kjt.3.secret')
})

it('leaves exactly one valid join token when three sidecars refresh the token concurrently', async () => {
  const { refreshAt, stored, tokens } = fixture()
  await Promise.all([0, 0, 0].map(refreshAt))
  expect([...tokens.keys()].map((id) => `kjt.${id}.secret`)).toEqual([stored()])
})

it('patches the CA certificates in the keelson-access Secret only when they change, and leaves its token untouched', async () => {
  const metadata = { resourceVersion: '7' }
  const patches: unknown[] = []
  const api = {
    get: async () => ({ metadata, data: { 'ca.pem': btoa('old') } }),
    patch: async (_: unknown, key: string, change: object) => patches.push([key, change]),
  } as unknown as ApiServer

  for (const bundlePem of ['old', 'old and new']) {
    await refreshCaBundle(api, { getCaBundle: async () => ({ bundlePem }) })
  }

  expect(patches).toEqual([
    ['keelson-csi/keelson-access', { metadata, stringData: { 'ca.pem': 'old and new' } }],
  ])
})
