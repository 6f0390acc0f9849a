"""The seeded differential test with three members on replicated storage."""

from differential.group import Group
from support.marks import ORDERS

from .differential import play

CLUSTER = "replicated"


def test_differential_replicated_mariadb(world):
    play(world, ORDERS, 39, Group)


def test_differential_replicated_mysql(world):
    play(world, ORDERS._replace(kind="mysql"), 43, Group)
