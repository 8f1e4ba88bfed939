import { expect, it } from 'vitest'
import { simulateBridges } from './simulated.ts'

const spec = { name: 'br-lan', ports: ['eno2'], datapath: 'System' } as const
const item = { kind: 'bridge', uid: 'u1', intent: 'Present', spec } as const

it('has the same bridges, errors and refusals as a real host', async () => {
  const maker = simulateBridges(['eno1', 'eno2'])
  const { signal } = new AbortController()
  const call = { signal, onProgress: () => undefined }
  const seen = async () => (await maker.observe(signal)).get('u1')
  async function bring(wanted: Parameters<typeof maker.plan>[0]): Promise<void> {
    for (let step = maker.plan(wanted, await seen()); step; ) {
      await maker.perform(step, call)
      step = maker.plan(wanted, await seen())
    }
  }
  await bring(item)
  expect(await seen()).toMatchObject({ status: { ports: [{ name: 'eno2' }] } })
  await bring({ ...item, spec: { ...spec, ports: ['eno2', 'eno9'], datapath: 'Userspace' } })
  const error = 'could not open network device eno9 (No such device)'
  expect(await seen()).toMatchObject({ trouble: { message: `port eno9: ${error}` } })
  const way = { ...item, spec: { ...spec, ports: ['eno1'] } }
  await expect(bring(way)).rejects.toThrow('port eno1 carries management traffic')
  await bring({ ...item, intent: 'Absent' })
  expect(await seen()).toBeUndefined()
})
