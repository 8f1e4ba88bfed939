/** Runs kubectl and helm against the cluster of a kubeconfig. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { KubeObject } from '@keelson/shared/bundles'
import { createLocalRunner } from '@keelson/shared/exec'
import type { Terminal } from '../terminal/index.ts'

/** A cluster by the programs of its operator. All raise UNAVAILABLE with what those say. */
export interface Kubectl {
  /** What kubectl prints. */
  run(...args: readonly string[]): Promise<string>
  /** All objects of kinds, "pods" or "helmreleases.helm.toolkit.fluxcd.io". */
  list(kinds: readonly string[], ...args: readonly string[]): Promise<readonly KubeObject[]>
  /** Makes or changes objects; `owner` is who has their fields from then on. */
  apply(objects: readonly object[], owner: string): Promise<void>
  /** The same for another program that knows `--kubeconfig`, with a file for each text. */
  runOther(
    program: string,
    args: readonly string[],
    files?: Readonly<Record<string, string>>,
  ): Promise<string>
}

const PATIENCE_MS = 600_000
/** Thousands of releases with their values. */
const LARGEST_BYTES = 256 * 2 ** 20

/** Leads to the cluster of a kubeconfig. */
export function createKubectl(
  kubeconfig: string,
  { homeDirectory, signal }: Pick<Terminal, 'homeDirectory' | 'signal'>,
): Kubectl {
  const runner = createLocalRunner()

  const call = async (file: string, args: readonly string[]) => {
    const { stdout } = await runner.run({
      file,
      // First, because the words after `--` in `kubectl exec` belong to the pod's command.
      args: ['--kubeconfig', kubeconfig, ...args],
      signal,
      // Programs that sign people in keep their tokens there.
      env: { HOME: homeDirectory },
      timeoutMs: PATIENCE_MS,
      maxOutputBytes: LARGEST_BYTES,
      failureCode: 'UNAVAILABLE',
    })

    return stdout
  }

  const withFiles: Kubectl['runOther'] = async (program, args, files = {}) => {
    const directory = await mkdtemp(join(tmpdir(), 'keelson-kubectl-'))
    try {
      for (const [name, text] of Object.entries(files)) {
        await writeFile(join(directory, name), text, { mode: 0o600 })
      }

      const paths = args.map((arg) => (arg in files ? join(directory, arg) : arg))
      return await call(program, paths)
    } finally {
      await rm(directory, { recursive: true })
    }
  }

  return kubectlThrough((program, args, files) =>
    files ? withFiles(program, args, files) : call(program, args),
  )
}

/** Leads to the cluster against which `call` runs a program. */
export function kubectlThrough(call: Kubectl['runOther']): Kubectl {
  return {
    run: (...args) => call('kubectl', args),
    async list(kinds, ...args) {
      const line = ['get', kinds.join(','), '--all-namespaces', '--output', 'json', ...args]
      return JSON.parse(await call('kubectl', line)).items
    },
    async apply(objects, owner) {
      if (objects.length === 0) return

      const text = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects })
      const line = ['apply', '--server-side', '--field-manager', owner, '--filename', 'list.json']
      await call('kubectl', line, { 'list.json': text })
    },
    runOther: call,
  }
}
