"""Creates the users of a PerconaServerMongoDB (JSON argument), and prints what each may do."""
import json
import sys
import time

from pymongo import MongoClient
from pymongo.errors import OperationFailure

UNAUTHORIZED = 13


def connect(user: str) -> MongoClient:
    return MongoClient("127.0.0.1", username=user, password="secret")


local = MongoClient("127.0.0.1").admin
local.command("replSetInitiate")
while not local.command("hello")["isWritablePrimary"]:
    time.sleep(1)
local.command("createUser", "root", pwd="secret", roles=["root"])
root = connect("root")
root.admin.command("createUser", "monitor", pwd="secret", roles=["clusterMonitor"])

for user in json.loads(sys.argv[1]):
    roles = [{"role": role["name"], "db": role["db"]} for role in user["roles"]]
    root[user["db"]].command("createUser", user["name"], pwd="secret", roles=roles)
    for database in ["shop", "other"]:
        items = connect(user["name"])[database].items
        for verb, operation in [("writes", items.insert_one), ("reads", items.find_one)]:
            try:
                operation({})
                print("allowed:", user["name"], verb, database)
            except OperationFailure as error:
                if error.code != UNAUTHORIZED:
                    raise
