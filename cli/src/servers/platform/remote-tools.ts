/** Runs kubectl and Helm on a control plane node, so that the workstation needs neither. */
import { quoteShellWord } from '@keelson/shared/exec'
import { runOn } from '../host/index.ts'
import { ADMIN_KUBECONFIG, PROGRAMS } from './layout.ts'
import type { PlatformServer } from './survey.ts'

/** Returns the program's output. `files` are in its working directory, and may be secret. */
export function runKubernetesTool(
  server: PlatformServer,
  program: string,
  args: readonly string[],
  files: Readonly<Record<string, string>> = {},
): Promise<string> {
  const command = [`${PROGRAMS}/bin/${program}`, ...args, '--kubeconfig', ADMIN_KUBECONFIG]
  const lines = Object.entries(files).map(
    ([name, text]) => `${name} ${Buffer.from(text).toString('base64')}\n`,
  )

  // The output goes to files, because a Helm that dies with the connection locks its release.
  return runOn(
    server,
    `export HOME=/run/keelson-kubectl
    work=$(mktemp -d -p /run)
    trap 'rm -rf $work' EXIT
    cd $work
    for _ in $(seq ${lines.length}); do read -r name text; echo "$text" | base64 -d >"$name"; done
    ${command.map(quoteShellWord).join(' ')} >.output 2>.errors || { cat .errors >&2; exit 1; }
    cat .output`,
    lines.join(''),
  )
}
