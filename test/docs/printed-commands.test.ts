/** Every command that the product prints or installs must be one that the CLI accepts. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { KINDS } from '../../coordinator/src/kinds/index.ts'
import { readSources } from '../tidy/index.ts'
import { ROOT, readText } from './markdown.ts'
import { commandsOfFile, rejectionOf } from './printed-commands.ts'

async function rejectionsIn(path: string, text: string): Promise<string[]> {
  const rejected: string[] = []
  for (const command of commandsOfFile(path, text)) {
    const reason = await rejectionOf(command)
    if (reason) rejected.push(`${path}: keelson ${command.words.join(' ')}: ${reason}`)
  }

  return rejected
}

/** Programs, and units, rules, charts and scripts of any file type. The manual has its own test. */
function productFiles(): Map<string, string> {
  const sources = readSources(ROOT).filter(({ kind }) => kind === 'product')
  const installed = execFileSync('grep', ['-rIl', 'keelson ', 'deploy', 'bundles', 'vagrant'], {
    cwd: ROOT,
    encoding: 'utf8',
  })

  const paths = [...sources.map(({ path }) => path), ...installed.trim().split('\n')]
  return new Map(
    paths
      .filter((path) => !/\.md$|[._]test\.\w+$|node_modules/.test(path))
      .map((path) => [path, readText(path)]),
  )
}

it('the CLI accepts every command in the console, hints, findings, units, rules and scripts', async () => {
  const files = [...productFiles()]
  const rejected: string[] = []
  for (const [path, text] of files) rejected.push(...(await rejectionsIn(path, text)))

  expect(rejected).toEqual([])

  // A search that has stopped finding commands would pass too.
  for (const place of [
    'cli/src/commands/',
    'console/src/actions/',
    'coordinator/src/telemetry/findings/',
    'deploy/local/run',
    'deploy/opentofu/',
    'deploy/prometheus/',
    'deploy/systemd/keelson-state-backup.service',
  ]) {
    const isSearched = files.some(
      ([path, text]) => path.startsWith(place) && commandsOfFile(path, text).length > 0,
    )

    expect(isSearched, place).toBe(true)
  }
})

it('the CLI has the list and show commands that findings build from the noun of a resource', async () => {
  const lines = KINDS.flatMap(({ resource }) =>
    resource ? [`keelson ${resource.noun} list`, `keelson ${resource.noun} show NAME`] : [],
  )

  expect(lines).toContain('keelson volume list')
  expect(await rejectionsIn('findings', lines.join('\n'))).toEqual([])
})

const hole = (name: string): string => `\${${name}}`

it.each([
  ['a.service', 'ExecStart=/opt/current/keelson cluster backup $$file --force', 'unknown command'],
  ['a.yaml', 'command: keelson node hardware show {{ $labels.node }} --section x', 'not one of'],
  ['a.go', 'hint("\\nkeelson vm reset "+name)', 'unknown command'],
  ['a.ts', `fail(\`run keelson vm rescue ${hole('name')} first\`)`, 'unknown command'],
  ['a.ts', `fail(\`keelson ${hole('noun')} grow\`)`, 'no command fits'],
  ['a.ts', "fail('run keelson volume update a --size SIZE ' + '--fast')", "option '--fast'"],
  ['a.ts', "fail('run keelson volume clone a')", "required option '--name"],
  ['a.ts', "fail('run keelson cluster status a')", 'too many arguments'],
  ['console/a.tsx', 'const a = <code>keelson node join</code>', 'unknown command'],
  ['console/a.ts', "cli('volume clone', [name], { to })", "option '--to'"],
  ['console/a.ts', "const b = { cpus }; cli('tenant update', [a], { ...b })", "option '--cpus'"],
])('the check of %s rejects: %s', async (path, text, reason) => {
  expect(await rejectionsIn(path, text)).toEqual([expect.stringContaining(reason)])
})
