import { expect, it } from 'vitest'
import { simulateBridges } from './simulated.ts'

const spec = { name: 'br-lan', ports: ['eno2'], datapath: 'System' } as const
const item = { kind: 'bridge', uid: 'u1', intent: 'Present', spec } as const

it('a simulated node has the same bridges, errors and refusals as a real node', async () => {
  const driver = simulateBridges(['eno1', 'eno2'])
  const { signal } = new AbortController()
  const call = { signal, onProgress: () => undefined }
  const seen = () => driver.list().get('u1')

  async function bring(wanted: Parameters<typeof driver.plan>[0]): Promise<void> {
    for (let step = (await driver.plan(wanted, signal)).step; step;) {
      await driver.perform(step, call)
      step = (await driver.plan(wanted, signal)).step
    }
  }

  await bring(item)
  expect(seen()).toMatchObject({ status: { ports: [{ name: 'eno2' }] } })
  await bring({ ...item, spec: { ...spec, ports: ['eno2', 'eno9'], datapath: 'Userspace' } })

  const error = 'could not open network device eno9 (No such device)'
  expect(seen()).toMatchObject({ finding: { message: `port eno9: ${error}` } })

  const way = { ...item, spec: { ...spec, ports: ['eno1'] } }
  await expect(bring(way)).rejects.toThrow('port eno1 carries management traffic')
  await bring({ ...item, intent: 'Absent' })
  expect(seen()).toBeUndefined()
})
