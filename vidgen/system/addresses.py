"""Addresses of web pages that vidgen serves."""

import ipaddress
import urllib.parse

LOCALHOST = "127.0.0.1"


def is_local(host: str) -> bool:
    """Whether a host is a loopback address or localhost."""
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def host_of(header: str) -> str:
    """The host in a Host header, without its port."""
    try:
        return urllib.parse.urlsplit(f"//{header}").hostname or ""
    except ValueError:
        return ""
