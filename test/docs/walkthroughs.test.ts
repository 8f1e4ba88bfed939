/** Runs the commands of the quick start, the demo tutorial and the Python example verbatim. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { type LocalCluster, startLocalCluster } from './local-cluster.ts'
import { codeBlocks, readText } from './markdown.ts'

/** Words that are the same in every run: column titles, phases, reasons, replica counts. */
const STABLE_WORD = /^([A-Z]+|Online|Ready|Degraded|Volume\w+|\d\/\d)$/

/** Runs one "$ command" with its sample output, and compares the real output with the sample. */
async function expectStep({ shell }: LocalCluster, command: string, sample: string): Promise<void> {
  const { code, stderr, stdout } = await shell(command)
  const output = stdout + stderr
  const context = `${command}\n${output}`
  expect(code !== 0, context).toBe(sample.startsWith('error:'))

  if (/^[A-Z]+ {2}/.test(sample)) {
    const words = sample.split(/\s+/).filter((word) => STABLE_WORD.test(word))
    expect(output.split(/\s+/), context).toEqual(expect.arrayContaining(words))
  } else {
    for (const part of sample.split('…')) expect(output, context).toContain(part.trim())
  }
}

it("the README has the first tutorial's commands, and names only make targets that exist", () => {
  const readme = readText('README.md')

  // The lab scenario cluster-init runs these commands from the tutorial.
  const tutorial = codeBlocks(readText('docs/tutorial/first-cluster.md')).join('')
  expect(tutorial).toContain(codeBlocks(readme)[0]!.replace(/ +#.*/g, ''))

  const targets = [...readme.matchAll(/`make (\S+)`/g)].map(([, target]) => target)
  expect(targets).toContain('run')
  for (const target of targets) expect(readText('Makefile')).toContain(`\n${target}:`)
})

describe('after make run', () => {
  let cluster: LocalCluster
  beforeAll(async () => {
    cluster = await startLocalCluster('run')
  })
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  it('the commands of the installation page create a volume and sign in to the web console', async () => {
    const [commands = ''] = codeBlocks(readText('docs/how-to/install/set-up.md'))
    const { code, stderr, stdout } = await cluster.shell(commands)
    expect(code, stderr).toBe(0)
    expect(stdout).toMatch(/^data +1GiB +Ready/m)
    expect(stdout).toContain('https://')
  })

  it("the Python example creates a volume in the installation page's pool, and reports errors", async () => {
    const [commands = ''] = codeBlocks(readText('docs/how-to/automation/api-clients.md'))
    await expectStep(cluster, commands, 'from-python is ready on')
    await expectStep(cluster, './keelson volume list --match from-python', 'from-python…1GiB…Ready')
    await expectStep(
      cluster,
      commands.replace('from-python', 'Bad_Name'),
      'error: INVALID_ARGUMENT',
    )
  })
})

it('the commands of the demo tutorial print the output that the tutorial shows', async () => {
  const [start, ...blocks] = codeBlocks(readText('docs/tutorial/first-hour.md'))
  expect(start).toBe('make demo\n')

  const steps = blocks.flatMap((block) => block.split(/^\$ /m).slice(1))
  expect(steps.length).toBeGreaterThan(30)

  await using cluster = await startLocalCluster('demo')

  for (const step of steps) {
    const [command = '', ...sample] = step.split('\n')
    const attempt = (): Promise<void> => expectStep(cluster, command, sample.join('\n'))
    // Where the tutorial tells readers to wait, they repeat a list command.
    if (/^\.\/keelson \w+ list/.test(command)) {
      await vi.waitFor(attempt, { interval: 2_000, timeout: 300_000 })
    } else {
      await attempt()
    }
  }
})
