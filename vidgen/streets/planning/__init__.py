"""Works out from label maps where the camera and the objects are. It knows no texture."""
