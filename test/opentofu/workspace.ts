/** Runs real OpenTofu with the provider from `make provider`. It contacts no registry. */
import { execFile } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { ROOT } from '../docs/markdown.ts'
import { execute, type Ran } from '../e2e/cluster.ts'
import { temporaryDirectory } from '../programs/index.ts'

/** The block that every configuration needs. */
export const REQUIRED_PROVIDERS = `terraform {
  required_providers {
    keelson = { source = "keelson.io/keelson/keelson" }
  }
}
`

/** An initialized directory with one configuration file and a local state. */
export interface Workspace extends AsyncDisposable {
  /** Replaces the configuration. */
  write(configuration: string): Promise<void>
  /** A command that may fail. */
  run(line: string): Promise<Ran>
  /** The output of a command that has to succeed. */
  ok(line: string): Promise<string>
  /** The errors of a command that has to fail, without line wrapping. */
  refused(line: string): Promise<string>
  /** The planned action by resource address. */
  plan(flags?: string): Promise<Record<string, string>>
  /** Fails with the plan unless it is empty. */
  expectNoChanges(): Promise<void>
  /** The text of the state file. */
  state(): Promise<string>
  /** Deletes the state, and adds an import block for each resource that it had. */
  forgetAndImport(): Promise<void>
}

interface StateResource {
  readonly mode: string
  readonly type: string
  readonly name: string
  readonly instances: readonly {
    readonly index_key?: number | string
    readonly attributes: { readonly id?: string; readonly name: string }
  }[]
}

const MIRROR = join(ROOT, 'dist/provider')
const exec = promisify(execFile)

/** The path of `tofu`, or of the program in TOFU. */
async function findProgram(): Promise<string> {
  if (process.env.TOFU) return process.env.TOFU

  const { stdout } = await exec('test/kubernetes/programs/conda', ['opentofu=1.11'], { cwd: ROOT })
  return join(stdout.trim(), 'bin/tofu')
}

/** `env` names the cluster. */
export async function createWorkspace(env: Record<string, string>): Promise<Workspace> {
  const program = await findProgram()
  const directory = await temporaryDirectory()
  const path = (name: string): string => join(directory.path, name)

  // On a busy machine, OpenTofu must not starve the leader's lease renewal.
  const run = (line: string): Promise<Ran> =>
    execute('/usr/bin/nice', [program, `-chdir=${directory.path}`, ...line.trim().split(' ')], {
      ...env,
      HOME: directory.path,
      CHECKPOINT_DISABLE: '1',
      GOGC: '400',
      TF_CLI_ARGS: '-no-color',
      TF_CLI_ARGS_apply: '-auto-approve',
      TF_CLI_ARGS_destroy: '-auto-approve',
      TF_INPUT: '0',
    })

  const workspace: Workspace = {
    run,
    write: (configuration) => writeFile(path('main.tf'), configuration),
    async ok(line) {
      const { code, stderr, stdout } = await run(line)
      expect(code, `tofu ${line}\n${stdout.slice(-3_000)}${stderr}`).toBe(0)
      return stdout
    },
    async refused(line) {
      const { code, stderr, stdout } = await run(line)
      expect(code, `tofu ${line}\n${stdout}`).toBe(1)
      return stderr.replace(/\s+/g, ' ')
    },
    async plan(flags = '') {
      const lines = (await workspace.ok(`plan -json ${flags}`)).trim().split('\n')
      const messages = lines.map((line) => JSON.parse(line))
      const planned = messages.filter(({ type }) => type === 'planned_change')
      return Object.fromEntries(planned.map(({ change }) => [change.resource.addr, change.action]))
    },
    async expectNoChanges() {
      expect(await workspace.ok('plan -detailed-exitcode')).not.toContain('Warning')
    },
    state: () => readFile(path('terraform.tfstate'), 'utf8'),
    async forgetAndImport() {
      const resources: readonly StateResource[] = JSON.parse(await workspace.state()).resources
      await writeFile(path('imports.tf'), resources.flatMap(importBlocks).join(''))
      await rm(path('terraform.tfstate'))
    },
    [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose](),
  }

  await workspace.write(REQUIRED_PROVIDERS)
  await workspace.ok(`init -plugin-dir=${MIRROR}`)
  return workspace
}

function importBlocks({ instances, mode, name, type }: StateResource): string[] {
  if (mode !== 'managed') return []
  return instances.map(({ attributes, index_key: key }) => {
    const address = `${type}.${name}${key === undefined ? '' : JSON.stringify([key])}`
    return `import {\n  to = ${address}\n  id = "${attributes.id ?? attributes.name}"\n}\n`
  })
}
