/**
 * The program that chooses the archive for a restore. It runs in the tenant's namespace, because
 * the bucket's address and keys are the tenant's. Its termination message is the archive's name, or
 * the reason why none fits.
 */
export const SEARCH_SCRIPT = String.raw`
import json, os, re, sys, tempfile
from datetime import timezone
import boto3
from dateutil.parser import parse

def end(message, status):
    with open(os.environ.get("RESULT_FILE", "/dev/termination-log"), "w") as file:
        file.write(message)
    sys.exit(status)

def text(time):
    return time.astimezone(timezone.utc).strftime("%Y-%m-%d %H:%M:%S+00")

def connect():
    authority = tempfile.NamedTemporaryFile("w", dir="/dev/shm", delete=False)
    authority.write(os.environ.get("ENDPOINT_CA", ""))
    authority.close()
    return boto3.client("s3", endpoint_url=wanted["endpointURL"] or None,
        verify=authority.name if "ENDPOINT_CA" in os.environ else None)

def entries(prefix, kind):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix, Delimiter="/")
    return [entry for page in pages for entry in page.get(kind, [])]

def directories(prefix):
    return sorted(entry["Prefix"] for entry in entries(prefix, "CommonPrefixes"))

def backups(archive):
    for directory in directories(archive + "base/"):
        for entry in entries(directory + "backup.info", "Contents"):
            body = s3.get_object(Bucket=bucket, Key=entry["Key"])["Body"].read().decode()
            info = dict(line.split("=", 1) for line in body.splitlines() if "=" in line)
            if info.get("status") == "DONE":
                yield parse(info["end_time"]), "v%d" % (int(info["version"]) // 10000)

def last_write(archive, saved):
    times = [time for time, _ in saved]
    # A deleted file can leave an empty directory behind.
    for directory in reversed(directories(archive + "wals/")):
        segments = [entry["LastModified"] for entry in entries(directory, "Contents")]
        if segments:
            return max(times + segments)
    return max(times, default=None)

def archives():
    pattern = re.escape(wanted["oldName"]) + r"(-v\d+-[0-9a-f]{8})?"
    for directory in directories(root + wanted["oldName"]):
        name = directory[len(root):-1]
        if re.fullmatch(pattern, name):
            saved = sorted(backups(directory))
            until = last_write(directory, saved)
            if until:
                yield until, name, saved

def choose(found):
    windows = ", ".join("%s from %s to %s" % (name, text(saved[0][0]), text(until))
        for until, name, saved in found[:10] if saved) or "no base backup"
    has = "%s has %s" % (wanted["destinationPath"], windows)
    if not found:
        end("%s has no backups of %s" % (wanted["destinationPath"], wanted["oldName"]), 1)

    # An older archive would silently lack the latest data.
    if not wanted["recoveryTime"]:
        _, name, saved = found[0]
        if not saved:
            end("the newest archive %s has no base backup; set bootstrap.recoveryTime for older data: %s" % (name, has), 1)
        return name, saved[-1][1]

    target = parse(wanted["recoveryTime"])
    target = target if target.tzinfo else target.replace(tzinfo=timezone.utc)
    for until, name, saved in found:
        versions = [version for time, version in saved if time <= target]
        if versions and target <= until:
            return name, versions[-1]
    end("bootstrap.recoveryTime is outside the backups: %s" % has, 1)

wanted = json.loads(bytes.fromhex(sys.argv[1]))
bucket, _, root = (wanted["destinationPath"][len("s3://"):].rstrip("/") + "/").partition("/")
try:
    s3 = connect()
    name, version = choose(sorted(archives(), reverse=True))
except Exception as error:
    end("cannot search %s: %s" % (wanted["destinationPath"], error), 1)

if wanted["version"] not in ("", version):
    end("the backup in %s is from PostgreSQL %s: set version to %s" % (name, version[1:], version), 1)
end(name, 0)
`
