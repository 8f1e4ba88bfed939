/** Runs kubectl and Helm on a control plane node, so that the workstation needs neither. */
import { quoteShellWord } from '@keelson/shared/exec'
import { runOn } from '../host/index.ts'
import { ADMIN_KUBECONFIG, PROGRAMS, UNITS } from './layout.ts'
import type { PlatformServer } from './survey.ts'

/** Exports the variables of containerd's drop-ins. systemd shows none before the unit exists. */
export const CONTAINERD_ENVIRONMENT = `
  settings() { cat ${UNITS}/containerd.service.d/*.conf 2>/dev/null | sed -n "s/^$1=-\\?//p"; }
  assigned() {
    settings Environment
    for file in $(settings EnvironmentFile); do grep -hs '^[A-Za-z_]*=' "$file" || true; done
  }
  while read -r variable; do [ -z "$variable" ] || export "$variable"; done <<END
$(assigned | xargs -r -n1)
END`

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
    `${CONTAINERD_ENVIRONMENT}
    export HOME=/run/keelson-kubectl
    work=$(mktemp -d -p /run)
    trap 'rm -rf $work' EXIT
    cd $work
    for _ in $(seq ${lines.length}); do read -r name text; echo "$text" | base64 -d >"$name"; done
    ${command.map(quoteShellWord).join(' ')} >.output 2>.errors || { cat .errors >&2; exit 1; }
    cat .output`,
    lines.join(''),
  )
}
