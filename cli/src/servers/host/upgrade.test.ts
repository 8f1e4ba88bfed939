/** Fails each step of the upgrade procedure in turn. */
import { expect, it } from 'vitest'
import { createProgress, noPaint } from '../../output/index.ts'
import { createTestTerminal } from '../../testing/index.ts'
import { upgradeService } from './upgrade.ts'

/** Runs an upgrade in which the steps in `failing` raise, and returns the service's final state. */
async function upgradeWith(failing: readonly string[], isInterrupted = false) {
  const terminal = createTestTerminal()
  const state = { selected: 'old', running: 'old', verified: 'old', error: '' }

  async function step(name: string, effect: Partial<typeof state> = {}): Promise<void> {
    if (failing.includes(name)) {
      if (isInterrupted) terminal.interrupt()
      throw new Error(name)
    }

    Object.assign(state, effect)
  }

  async function run(script: string): Promise<string> {
    if (script.includes('systemctl restart web') && !failing.includes('override')) {
      await step(`restart ${state.selected}`, { running: state.selected })
    }

    return ''
  }

  const session = { terminal, progress: createProgress(terminal.stderr, noPaint, true) }
  await upgradeService(
    session,
    { name: 'n1', host: { run, close: () => undefined } },
    {
      subject: 'web',
      select: () => step('select', { selected: 'new' }),
      configure: () => step('configure'),
      commit: () => step('commit', { verified: state.running }),
      selectPrevious: () => step('selectPrevious', { selected: 'old' }),
      process: {
        unit: 'web',
        untilWorking: () => step(`check ${state.running}`),
        whyOutdated: async () => (state.running === 'new' ? '' : 'overridden'),
      },
    },
  ).catch((error: Error) => {
    state.error = error.message
  })

  return state
}

it('a service upgrade commits the new version once that version runs and passes its health check', async () => {
  expect(await upgradeWith([])).toEqual({
    selected: 'new',
    running: 'new',
    verified: 'new',
    error: '',
  })
})

it.each(['configure', 'restart new', 'check new', 'override'])(
  'a service upgrade rolls back to the old version after a failure at "%s"',
  async (name) => {
    expect(await upgradeWith([name])).toEqual({
      selected: 'old',
      running: 'old',
      verified: 'old',
      error: 'the upgrade of web failed, and was rolled back',
    })
  },
)

it.each(['selectPrevious', 'restart old', 'check old'])(
  'a failed service upgrade reports that its rollback also failed, at the step "%s"',
  async (name) => {
    expect((await upgradeWith(['check new', name])).error).toMatch(
      new RegExp(`so did the rollback.*${name}`),
    )
  },
)

it('a service upgrade does not roll back if it fails before switching versions, or if the user interrupts it', async () => {
  expect((await upgradeWith(['select'])).error).toBe('select')
  expect(await upgradeWith(['check new'], true)).toMatchObject({ selected: 'new', verified: 'old' })
})
