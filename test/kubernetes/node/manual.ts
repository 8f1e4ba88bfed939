/** Runs the commands on a page of the manual against the test node. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { kubernetesProgram } from '../programs.ts'
import type { TestNode } from './node.ts'

/** The code blocks of a page below `docs`. */
export interface Page {
  /** The next block, which must contain `expected`. */
  next(expected: string): string
  /** The blocks that `next` has not returned yet. */
  readonly remaining: readonly string[]
}

/** Reads a page. */
export function openPage(path: string): Page {
  const text = readFileSync(join(import.meta.dirname, '../../../docs', path), 'utf8')
  const remaining = [...text.matchAll(/^```\w*\n(.*?)^```/gms)].map(([, block]) => block!)
  return {
    remaining,
    next(expected) {
      const block = remaining.shift()
      if (block?.includes(expected)) return block
      throw new Error(`${path}: expected a block with "${expected}", but found:\n${block}`)
    },
  }
}

/** Runs a script in `node.directory`. Shell functions last from one call to the next. */
export async function shell(node: TestNode, script: string): Promise<string> {
  const env = {
    KUBECONFIG: join(node.root, 'etc/kubernetes/kubeconfig.yaml'),
    PATH: `${dirname(await kubernetesProgram('kubectl'))}:${process.env.PATH}`,
  }

  const lines = ['touch functions', '. ./functions', script, 'declare -f >functions']
  return node.run('bash', ['-eo', 'pipefail', '-c', lines.join('\n')], { cwd: node.directory, env })
}
