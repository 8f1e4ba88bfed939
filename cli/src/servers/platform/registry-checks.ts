/**
 * Asks for each chart and image from the nodes before any of them changes. Helm and containerd's
 * client do that themselves, so the nodes' CAs and registry mirrors apply as they will later.
 */
import { createReadStream } from 'node:fs'
import { chartArguments, type SelectedComponent } from '@keelson/shared/bundles'
import { errorChain, isCode } from '@keelson/shared/errors'
import { quoteShellWord } from '@keelson/shared/exec'
import { plural } from '@keelson/shared/model'
import { toYaml } from '../../output/index.ts'
import { type Artifact, type NamedHost, type Report, runOn } from '../host/index.ts'
import { imagesIn } from './images.ts'
import { REGISTRY_HOSTS } from './layout.ts'
import { KUBERNETES } from './pins.ts'
import { CONTAINERD_ENVIRONMENT } from './remote-tools.ts'

const REQUEST_SECONDS = 60

/** Reports the images that a node cannot pull. `containerd` is the archive of its programs. */
export async function checkImages(
  server: NamedHost,
  containerd: Artifact,
  images: readonly string[],
  report: Report,
): Promise<void> {
  await using staged = await stageProgram(server, containerd, 'bin/ctr')
  const output = await runOn(
    server,
    `cd ${staged.directory}
    ${CONTAINERD_ENVIRONMENT}
    while read -r image; do
      {
        cause=$(timeout ${REQUEST_SECONDS} bin/ctr content fetch-object --hosts-dir ${REGISTRY_HOSTS} "$image" 2>&1 >/dev/null) ||
          printf '%s %s\\n' "$image" "$(echo "$cause" | sed -n 's/^ctr: //p' | tail -n1)"
      } &
    done
    wait`,
    images.map((image) => `${image}\n`).join(''),
  )

  // An unreachable registry would otherwise fill the screen.
  const failures = output.split('\n').filter(Boolean).sort()
  for (const [registry, lines] of Map.groupBy(failures, (line) => line.split('/')[0]!)) {
    const [image, ...words] = lines[0]!.split(' ')
    const others = lines.length > 1 ? ` and ${plural(lines.length - 1, 'other image')}` : ''
    const cause = words.join(' ') || `no answer in ${REQUEST_SECONDS} s`

    report.fail(
      server.name,
      `cannot pull ${image}${others}: ${cause}; configure a mirror in ${REGISTRY_HOSTS}/${registry} ` +
        'or a proxy for containerd, or pass --from with archives in images/',
    )
  }
}

/** Reports the charts that a node cannot fetch. Returns the images that the others run. */
export async function checkCharts(
  server: NamedHost,
  helm: Artifact,
  components: readonly SelectedComponent[],
  report: Report,
): Promise<string[]> {
  await using staged = await stageProgram(server, helm, 'linux-amd64/helm')
  const images: string[] = []

  /** Undefined if Helm fails, after `onFailure` has got the cause. */
  function runHelm(
    args: readonly string[],
    input: string,
    onFailure: (cause: string) => void,
  ): Promise<string | undefined> {
    const command = `timeout ${REQUEST_SECONDS} linux-amd64/helm ${args.map(quoteShellWord).join(' ')}`
    const script = `cd ${staged.directory}
      ${CONTAINERD_ENVIRONMENT}
      HOME=$PWD ${command}`

    return runOn(server.host, script, input).catch((error) => {
      if (!isCode(error, 'UNKNOWN')) throw error
      return void onFailure(errorChain(error))
    })
  }

  // Only Flux can fetch a chart from Git.
  for (const selected of components.filter(({ place }) => place.kind === 'HelmRepository')) {
    const { chart, name, namespace, release, version } = selected.component

    const pull = ['pull', ...chartArguments(selected), '--untar', '--untardir', name]
    const pulled = await runHelm(pull, '', (cause) => {
      const problem = `cannot fetch the chart ${chart} ${version} from ${selected.place.url}`
      report.fail(
        server.name,
        `${problem}: ${cause}; set a proxy for containerd, or pass --mirror or --skip-bundle`,
      )
    })
    if (pulled === undefined) continue

    // A chart can need the cluster in order to render, which is no reason to refuse it.
    const template = ['template', release, `${name}/${chart}`, '--namespace', namespace]
    const options = ['--kube-version', KUBERNETES.version, '--skip-tests', '--values', '-']
    const text = await runHelm([...template, ...options], await toYaml(selected.values), (cause) =>
      report.warn(server.name, `the images of the chart ${chart} are not checked: ${cause}`),
    )

    images.push(...imagesIn(await parseRendered(text ?? '')))
  }

  return images
}

/** Helm and Kubernetes accept the repeated keys that some charts render. */
async function parseRendered(text: string): Promise<unknown[]> {
  const { parseAllDocuments } = await import('yaml')
  return parseAllDocuments(text, { uniqueKeys: false }).map((document) => document.toJS())
}

/** Unpacks one program of an archive. It goes below /opt, because /tmp may forbid programs. */
async function stageProgram(
  server: NamedHost,
  { file }: Artifact,
  member: string,
): Promise<AsyncDisposable & { readonly directory: string }> {
  const directory = '/opt/.keelson-check'
  const remove = `rm -rf ${directory}`
  await server.host.run(
    `${remove} && mkdir -m 700 ${directory} && tar -xozf - -C ${directory} ${member}`,
    {
      input: createReadStream(file),
    },
  )

  return { directory, [Symbol.asyncDispose]: async () => void (await runOn(server, remove)) }
}
