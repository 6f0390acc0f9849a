"""The seeded differential test. SEED and ROUNDS in the environment replace the short fixed run."""

import os

from differential.history import History
from differential.pair import Pair
from support.marks import LEFT, ORDERS
from support.mysqld import bindir

CLUSTER = "native"
ROUNDS_PER_SEED = 20


def play(world, instance, fixed_seed, layout=Pair):
    seed = int(os.environ.get("SEED", fixed_seed))
    history = History(world, instance, seed, layout)
    for _ in range(int(os.environ.get("ROUNDS", 3))):
        if history.round == ROUNDS_PER_SEED:
            world.restore()
            history = History(world, instance, history.seed + 1, layout)
        history.play_round()


def test_differential_postgresql(world):
    play(world, LEFT, 6)


def test_differential_mariadb(world):
    play(world, ORDERS, 8)


def test_differential_mysql(world):
    play(world, ORDERS._replace(kind="mysql", bindir=bindir("mysql-8.4")), 8)
