import { expect, it } from 'vitest'
import { createPopulatedWorld, helloOf } from '../../testing/index.ts'
import { isolationFindings } from './isolation.ts'

it('a node is reported as an isolation risk only if it has a thick LVM pool and an agent too old to zero volumes there', () => {
  const world = createPopulatedWorld()

  const subjectsWith = (agentVersion: string): string[] => {
    const hello = helloOf('n1', { agentVersion, simulated: false })
    world.run('RecordHello', 'n1', { hello, address: '' })
    return isolationFindings(world.state)[0]!.cases.map(({ subject }) => subject)
  }

  expect(subjectsWith('0.3.0')).toEqual([])

  const spec = { node: 'n1', kind: 'LVM', path: 'thick', overcommitPercent: 100 } as const
  world.run('CreatePool', 'thick', { name: 'thick', labels: {}, spec })
  expect(subjectsWith('0.3.0')).toEqual(['node/n1'])
  expect(subjectsWith('0.4.0')).toEqual([])
})
