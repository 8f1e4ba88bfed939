import { expect, it } from 'vitest'
import { startCluster } from '../tenancy/fixture.ts'

interface Page {
  readonly events: readonly { readonly sequence: string }[]
  readonly firstSequence: string
  readonly lastSequence: string
}

it('a page of events points to the previous and next pages, in both sort orders', async () => {
  const { ask, state } = await startCluster()
  const list = async (request: object) => (await ask('ListEvents', request)) as Page
  const sequences = ({ events }: Page) => events.map(({ sequence }) => Number(sequence))
  const newest = state.lastEventSequence
  const page = await list({ newestFirst: true, pageSize: 3 })
  expect(sequences(page)).toEqual([newest, newest - 1, newest - 2])
  expect([page.firstSequence, page.lastSequence]).toEqual([`${newest - 2}`, `${newest}`])

  const before = await list({ beforeSequence: page.firstSequence, pageSize: 2 })
  expect(sequences(before)).toEqual([newest - 4, newest - 3])
  expect(sequences(await list({ afterSequence: before.lastSequence }))).toEqual([
    newest - 2,
    newest - 1,
    newest,
  ])
})
