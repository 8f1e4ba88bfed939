/** A Prometheus that monitors one coordinator with the shipped rules. */
import { writeFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { freePort } from '@keelson/shared/testing'
import { stringify } from 'yaml'
import { start, temporaryDirectory, until } from '../programs/index.ts'

const RULES = fileURLToPath(new URL('../../deploy/prometheus/keelson.rules.yaml', import.meta.url))

/** One that runs. */
export interface Prometheus extends AsyncDisposable {
  /** Names of alerts that fire, or will if it goes on. */
  alerts(): Promise<ReadonlySet<string>>
}

/** Starts it; `target` is "host:port". */
export async function startPrometheus(target: string): Promise<Prometheus> {
  const directory = await temporaryDirectory()
  const config = `${directory.path}/prometheus.yml`
  const global = { scrape_interval: '1s', scrape_timeout: '1s', evaluation_interval: '1s' }
  const scrape = { job_name: 'keelson', static_configs: [{ targets: [target] }] }
  await writeFile(config, stringify({ global, rule_files: [RULES], scrape_configs: [scrape] }))

  const address = `127.0.0.1:${await freePort()}`
  const program = start('/usr/bin/prometheus', [
    `--config.file=${config}`,
    `--storage.tsdb.path=${directory.path}/data`,
    `--web.listen-address=${address}`,
  ])

  const ask = async () => {
    const response = await fetch(`http://${address}/api/v1/alerts`).catch(() => undefined)
    if (!response?.ok) return undefined

    const { data } = (await response.json()) as {
      data: { alerts: { labels: { alertname: string } }[] }
    }

    return new Set(data.alerts.map(({ labels }) => labels.alertname))
  }

  return {
    alerts: () => until('Prometheus', ask),
    async [Symbol.asyncDispose]() {
      await program.stop()
      await directory[Symbol.asyncDispose]()
    },
  }
}
