/** Formats metrics in the Prometheus text format, version 0.0.4. */

/** One metric with all its values. */
export interface Metric {
  /** With its unit last, in base units: seconds, bytes, ratios. */
  readonly name: string
  readonly help: string
  readonly type: 'gauge' | 'counter' | 'histogram'
  readonly samples: readonly Sample[]
}

/** One value. */
export interface Sample {
  readonly labels?: Readonly<Record<string, string>>
  readonly value: number
  /** What follows the name, for the parts of a histogram: "_bucket". */
  readonly suffix?: string
}

/** A value that goes up and down; `name` is without the product's. */
export function gauge(name: string, help: string, samples: readonly Sample[]): Metric {
  return { name: `keelson_${name}`, help, type: 'gauge', samples }
}

/** All metrics as text; those without a value are left out. */
export function formatExposition(metrics: readonly Metric[]): string {
  return metrics
    .filter(({ samples }) => samples.length > 0)
    .map(({ help, name, samples, type }) =>
      [
        `# HELP ${name} ${onOneLine(help)}`,
        `# TYPE ${name} ${type}`,
        ...samples.map(
          ({ labels, suffix = '', value }) => `${name}${suffix}${labelText(labels)} ${value}`,
        ),
        '',
      ].join('\n'),
    )
    .join('')
}

function labelText(labels: Sample['labels'] = {}): string {
  const texts = Object.entries(labels).map(
    ([name, value]) => `${name}="${onOneLine(value).replaceAll('"', '\\"')}"`,
  )

  return texts.length === 0 ? '' : `{${texts.join(',')}}`
}

function onOneLine(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
}
