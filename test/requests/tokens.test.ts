/** Dry runs of the calls that create and revoke tokens. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'

it.each([
  ['UserToken', 'userTokens', { user: 'ada', role: 'ROLE_VIEWER' }, { user: 'A B' }],
  ['JoinToken', 'joinTokens', { node: 'n9' }, { node: 'A B' }],
] as const)(
  'validates a dry run for a %s, and changes nothing',
  async (kind, table, valid, invalid) => {
    await using cluster = await startCluster()
    const ids = (): string[] => [...cluster.state[table].sortedIds()]
    const dryRun = (verb: string, request: object): Promise<object> =>
      cluster.call(`${verb}${kind}`, { ...request, dryRun: true })

    const before = ids()
    expect(await dryRun('Create', valid)).not.toMatchObject({ token: expect.stringMatching(/./) })
    await expect(dryRun('Create', { ...valid, ...invalid })).rejects.toThrow('"A B"')
    expect(ids()).toEqual(before)

    await cluster.call(`Create${kind}`, valid)

    const id = ids().find((one) => !before.includes(one))
    await dryRun('Delete', { id })
    expect(ids()).toContain(id)
    await expect(dryRun('Delete', { id: 'none' })).rejects.toMatchObject({ code: 'NOT_FOUND' })
  },
)
