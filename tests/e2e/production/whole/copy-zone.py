#!/usr/bin/env python3
"""copy-zone.py URL FOLDER: keeps copying the A records of a hosted zone from moto to a hosts file in FOLDER, for dnsmasq."""

import sys
import time
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener
from xml.etree import ElementTree

URL = sys.argv[1]
FOLDER = Path(sys.argv[2])
# moto checks no signature, but reads the name of the service from it.
HEADERS = {"Authorization": "AWS4-HMAC-SHA256 Credential=test/20270101/us-east-1/route53/aws4_request, Signature=0"}
CLIENT = build_opener(ProxyHandler({}))


def read_hosts():
    with CLIENT.open(Request(URL, headers=HEADERS)) as answer:
        zone = ElementTree.parse(answer)
    lines = []
    for record in zone.findall(".//{*}ResourceRecordSet"):
        if record.findtext("{*}Type") == "A":
            name = record.findtext("{*}Name").rstrip(".")
            lines += [f"{address.text} {name}\n" for address in record.findall(".//{*}Value")]
    return "".join(lines)


written = None
while True:
    hosts = read_hosts()
    if hosts != written:
        # dnsmasq ignores files whose names begin with a dot.
        draft = FOLDER / ".hosts"
        draft.write_text(hosts)
        draft.rename(FOLDER / "hosts")
        written = hosts
    time.sleep(3)
