import type { ConsoleOutput, DesiredItem } from '@keelson/shared/model'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { isPng } from '../vms/consoles/index.ts'
import { simulateConsoles } from './consoles.ts'

const vm = (isRunning: boolean): DesiredItem => ({
  kind: 'machine',
  uid: 'm1',
  intent: 'Present',
  spec: { name: 'web', isRunning },
})

it('the console of a simulated VM announces the simulation, echoes input, and ends when another console takes over', async () => {
  const clock = createFakeClock()
  let items = [vm(true)]
  const consoles = simulateConsoles(() => items, { clock, node: 'sim-a-01' })
  const said: ConsoleOutput[] = []
  const type = (id: number, text: string) =>
    consoles.take(
      { id, machineUid: 'm1', data: Buffer.from(text), closes: false },
      async (output) => void said.push(output),
    )

  const textOf = (id: number) =>
    said.flatMap((one) => (one.id === id ? [Buffer.from(one.data).toString()] : [])).join('')

  type(1, '')
  expect(textOf(1)).toContain('VM web is simulated, as its node sim-a-01')
  type(1, 'hex\x7fy\r')
  expect(textOf(1)).toContain('web$ hex\b \by\r\nhey\r\nweb$ ')
  type(2, '')
  expect(said.find(({ ended }) => ended !== '')).toMatchObject({ id: 1 })

  // Late input for a console that another client has taken over does not reopen it.
  const before = said.length
  type(1, 'ls\r')
  expect(said).toHaveLength(before)
  items = [vm(false)]
  await clock.advance(2_000)
  expect(said.at(-1)).toMatchObject({ id: 2, stopped: true })
  expect(isPng(await consoles.capture('m1'))).toBe(true)
})
