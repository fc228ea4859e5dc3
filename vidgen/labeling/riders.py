"""A rider and what is ridden count as one object: removing one of them would leave the other floating, or rolling by itself."""

from collections.abc import Callable

from vidgen.labeling.detections import FrameDetection

_ANIMALS = ("horse",)
"""These go on without a rider, so naming the rider does not take them."""
_VEHICLES = ("bicycle", "motorcycle", "skateboard", "surfboard")
_MIN_RIDER_HEIGHTS = 0.4
"""In heights of the mount. Someone smaller is further away."""


def partners_of(one: FrameDetection, seen: Callable[[str], list[FrameDetection]]) -> list[FrameDetection]:
    """Those who ride on an object, or the vehicle on which it rides.

    Args:
        seen: gives the things of a name in its frame.
    """
    people = seen("person")
    found: list[FrameDetection] = []
    for kind in (*_ANIMALS, *_VEHICLES) if people else ():
        for mount in seen(kind):
            riders = [person for person in people if rides(person, mount)]
            if one.is_same(mount):
                found += riders
            elif kind in _VEHICLES and any(map(one.is_same, riders)):
                found.append(mount)
    return [partner for place, partner in enumerate(found) if not any(map(partner.is_same, [one, *found[:place]]))]


def rides(person: FrameDetection, mount: FrameDetection) -> bool:
    """Whether someone is above the middle of a mount, with the feet on it. Those of a bystander are on the ground, like its own."""
    left, top, right, bottom = mount.box
    person_left, head, person_right, feet = person.box
    is_above = left < (person_left + person_right) / 2 < right and head < top
    return is_above and top < feet < bottom and feet - head > _MIN_RIDER_HEIGHTS * (bottom - top)
